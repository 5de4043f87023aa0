/** The peer closed the connection or does not accept one, so its process is presumed dead. */
export class PeerUnreachableError extends Error {
  override name = "PeerUnreachableError";
}
