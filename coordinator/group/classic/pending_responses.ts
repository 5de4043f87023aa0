/** Holds member requests whose responses are deferred. */
import { ErrorCode, type ErrorName } from "../../../protocol/errors.ts";

export type ResponseCallback<R> = (response: R) => void;

/** Holds at most one pending request per member. */
export class PendingResponses<R> {
  private readonly callbacks = new Map<string, ResponseCallback<R>>();

  /** `errorResponse` builds the response for a failed request. */
  constructor(private readonly errorResponse: (memberId: string, errorCode: number) => R) {}

  get size(): number {
    return this.callbacks.size;
  }

  has(memberId: string): boolean {
    return this.callbacks.has(memberId);
  }

  /**
   * Holds a request. An earlier request from the same member is failed, even though the client has
   * abandoned it.
   */
  wait(memberId: string, respond: ResponseCallback<R>): void {
    this.fail(memberId, "REBALANCE_IN_PROGRESS");
    this.callbacks.set(memberId, respond);
  }

  /** Responds to a member. Returns false if it has no pending request. */
  respond(memberId: string, response: R): boolean {
    const respond = this.callbacks.get(memberId);
    this.callbacks.delete(memberId);
    respond?.(response);
    return respond !== undefined;
  }

  /** Responds to this specific request if it is still pending. */
  respondToRequest(request: ResponseCallback<R>, response: R): void {
    for (const [memberId, respond] of this.callbacks) {
      if (respond === request) this.respond(memberId, response);
    }
  }

  /** Fails a member's pending request. Returns false if it has none. */
  fail(memberId: string, error: ErrorName): boolean {
    return this.respond(memberId, this.errorResponse(memberId, ErrorCode[error]));
  }

  /** Fails every request, but its member still counts as waiting. The later response is dropped. */
  detachAll(error: ErrorName): void {
    for (const [memberId, respond] of this.callbacks) {
      this.callbacks.set(memberId, () => {});
      respond(this.errorResponse(memberId, ErrorCode[error]));
    }
  }

  failAll(error: ErrorName): void {
    for (const memberId of [...this.callbacks.keys()]) this.fail(memberId, error);
  }
}
