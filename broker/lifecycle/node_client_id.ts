/** The client id with which a node asks others, and itself. */
export const nodeClientId = (nodeId: number) => `node-${nodeId}`;
