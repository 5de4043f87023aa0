/** Holds member requests whose responses are deferred. */
import { ErrorCode, type ErrorName } from "../../../protocol/errors.ts";

export type Answer<R> = (response: R) => void;

/** Holds at most one pending request per member. */
export class WaitingAnswers<R> {
  private readonly answers = new Map<string, Answer<R>>();

  /** `errorResponse` builds the response for a failed request. */
  constructor(private readonly refusal: (memberId: string, errorCode: number) => R) {}

  get size(): number {
    return this.answers.size;
  }

  has(memberId: string): boolean {
    return this.answers.has(memberId);
  }

  /**
   * Holds a request. An earlier request from the same member is failed, even though the client has
   * abandoned it.
   */
  wait(memberId: string, respond: Answer<R>): void {
    this.fail(memberId, "REBALANCE_IN_PROGRESS");
    this.answers.set(memberId, respond);
  }

  /** Responds to a member. Returns false if it has no pending request. */
  answer(memberId: string, response: R): boolean {
    const respond = this.answers.get(memberId);
    this.answers.delete(memberId);
    respond?.(response);
    return respond !== undefined;
  }

  /** Responds to this specific request if it is still pending. */
  answerRequest(request: Answer<R>, response: R): void {
    for (const [memberId, respond] of this.answers) {
      if (respond === request) this.answer(memberId, response);
    }
  }

  /** Fails a member's pending request. Returns false if it has none. */
  fail(memberId: string, error: ErrorName): boolean {
    return this.answer(memberId, this.refusal(memberId, ErrorCode[error]));
  }

  /** Fails every request, but its member still counts as waiting. The later response is dropped. */
  detachAll(error: ErrorName): void {
    for (const [memberId, respond] of this.answers) {
      this.answers.set(memberId, () => {});
      respond(this.refusal(memberId, ErrorCode[error]));
    }
  }

  failAll(error: ErrorName): void {
    for (const memberId of [...this.answers.keys()]) this.fail(memberId, error);
  }
}
