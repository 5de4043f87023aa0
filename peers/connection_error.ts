/** The broker is unreachable or closed the connection. */
export class ConnectionError extends Error {
  override name = "ConnectionError";
}
