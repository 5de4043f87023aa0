/** How an API is handled: one file per API in `handlers/`, all of them listed in `api_table.ts`. */
import { atOnce, type Steps } from "../../lib/async/pacer.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { Client } from "../network/client.ts";
import type { RequestThrottle } from "../quotas/request_throttle.ts";
import type { Services } from "./services.ts";

/**
 * The maximum number of structs and strings in the arrays of one request, and separately of numbers. It bounds
 * the memory of a request, and the duration of a single pass over one of its arrays.
 */
export const NAMED_MAX = 200_000;

/** Who asks, and in which version. */
export interface RequestContext {
  readonly services: Services;
  readonly client: Client;
  readonly clientId: string | null;
  readonly version: number;
  /** The quotas of whoever asks; null while there are none. */
  readonly throttle: RequestThrottle | null;
  /** Set if the request was too large to decode in one step. */
  readonly isLarge?: boolean;
  /** The correlation id inside the Envelope, if another broker forwarded the request. */
  readonly forwardedId?: number;
  /** Another node answers, and is asked in this node's name: rights count here alone. */
  readonly isElsewhere?: true;
}

/** Why a request failed as a whole. */
export interface Failure {
  readonly code: number;
  /** What is to say beyond the code's own meaning, or null. */
  readonly message: string | null;
}

type MaybePromise<T> = T | Promise<T>;

/**
 * Checks, authorises and translates the requests of one API. `handle` may throw a `KafkaError`,
 * which `failed` turns into the answer that the API has for it; null means that none is sent.
 */
export interface ApiHandler<Q extends Fields = Fields, S extends Fields = Fields> {
  readonly api: Api<Q, S>;
  /** Lowest version in ApiVersions where it is below the lowest that is handled (Produce). */
  readonly advertisedMin?: number;
  /**
   * Set where the active controller decides: other brokers forward the whole request to it, or what is left
   * once the handler has done its own part (KIP-590).
   */
  readonly forwards?: "all" | "rest";
  /**
   * Counts a request and returns for how many milliseconds its client is throttled, where it is not
   * by the time alone that the request took. `answer` is null where none is sent.
   */
  throttleMs?(throttle: RequestThrottle, answer: Draft<Message<S>> | null): number;
  handle(
    request: Decoded<Message<Q>>,
    context: RequestContext,
  ): MaybePromise<Draft<Message<S>> | null>;
  failed(
    failure: Failure,
    request: Decoded<Message<Q>>,
    context: RequestContext,
  ): Draft<Message<S>>;
  /** The paced form of `failed`, for APIs that need more than one pass over the request to build the response. */
  failedInSteps?(
    failure: Failure,
    request: Decoded<Message<Q>>,
    context: RequestContext,
  ): Steps<Draft<Message<S>>>;
}

/** A row of the API table. */
export interface ApiEntry {
  readonly api: Api;
  readonly handler: ApiHandler;
  /** The versions that are handled. */
  readonly min: number;
  readonly max: number;
  /** The lowest version that ApiVersions lists. */
  readonly advertisedMin: number;
}

type Declaration<Q extends Fields, S extends Fields> =
  & Omit<ApiHandler<Q, S>, "failed" | "failedInSteps">
  & (
    | { failed: ApiHandler<Q, S>["failed"] }
    | { failedInSteps: NonNullable<ApiHandler<Q, S>["failedInSteps"]> }
  );

/** Declares the handler of an API; the types come from the API's messages. */
export function apiHandler<Q extends Fields, S extends Fields>(
  declaration: Declaration<Q, S>,
): ApiHandler {
  const handler: ApiHandler<Q, S> = "failed" in declaration
    ? declaration
    : { ...declaration, failed: (...args) => atOnce(declaration.failedInSteps(...args)) };
  return handler;
}
