/** A call missed its deadline. Each library's `api.d.ts` documents this class. */
export class TimeoutError extends Error {
  override name = "TimeoutError";

  /** `cause` is the last error that was retried. */
  constructor(summary: string, readonly outcome: "failed" | "unknown", cause?: Error) {
    const detail = cause === undefined ? "" : ` Last error: ${cause.message}`;
    super(`${summary}. Check that the brokers are reachable, or raise the timeout.${detail}`, {
      cause,
    });
  }
}
