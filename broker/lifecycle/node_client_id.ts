/** The client ID of a node's internal requests, to other nodes and to itself. */
export const nodeClientId = (nodeId: number) => `node-${nodeId}`;

/** Returns the ID of the node that a client ID claims to be, or null. */
export function claimedNodeId(clientId: string | null): number | null {
  const match = /^node-(0|[1-9]\d{0,9})$/.exec(clientId ?? "");
  return match === null ? null : Number(match[1]);
}
