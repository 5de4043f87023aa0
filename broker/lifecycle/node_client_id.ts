/** The client ID of a node's internal requests, to other nodes and to itself. */
export const nodeClientId = (nodeId: number) => `node-${nodeId}`;
