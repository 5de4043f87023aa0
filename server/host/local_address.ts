/** The placeholder bootstrap address of a node's own clients, which refers to that node. */
export const LOCAL_PORT = 0;
export const LOCAL_BOOTSTRAP = `localhost:${LOCAL_PORT}`;
