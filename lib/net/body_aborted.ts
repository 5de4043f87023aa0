/**
 * Reading an HTTP request body failed because of the client. Except for uploads, the HTTP server
 * replaces the response.
 */
export class BodyAbortedError extends Error {
  override name = "BodyAbortedError";

  constructor(message: string, readonly status = 400) {
    super(message);
  }
}
