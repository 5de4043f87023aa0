/** The broker is unreachable or closed the connection. */
export class ConnectionError extends Error {
  override name = "ConnectionError";
}

/** The broker closed the connection. How early it did so hints at a missing security setting. */
export class ConnectionClosedError extends ConnectionError {
  constructor(address: string, readonly responseCount: number) {
    super(`the broker at ${address} closed the connection`);
  }
}
