/** The errors of Connect's operations. Their messages match Kafka Connect's, which clients may parse. */

/** `status` is the HTTP status, which is also the `error_code` of the response. */
export class ConnectError extends Error {
  override name = "ConnectError";

  constructor(readonly status: number, message: string) {
    super(message);
  }
}

export const badRequest = (message: string) => new ConnectError(400, message);
export const forbidden = (message: string) => new ConnectError(403, message);
export const notFound = (message: string) => new ConnectError(404, message);
export const conflict = (message: string) => new ConnectError(409, message);

export const connectorNotFound = (name: string) => notFound(`Connector ${name} not found`);
