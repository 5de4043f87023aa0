/** The errors that `takhin/client` exports. `api.d.ts` documents them. */
import { isRetriableError } from "../../client/cluster.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { messageOf } from "../runtime/thrown.ts";
import type { ClientErrorCode, ConsumerRecord } from "./api.d.ts";

export type Outcome = "failed" | "unknown";

export interface ErrorDetails {
  readonly outcome: Outcome;
  readonly retriable: boolean;
  readonly cause?: unknown;
}

export class ClientError extends Error {
  override name = "ClientError";
  readonly outcome: Outcome;
  readonly retriable: boolean;

  constructor(
    readonly code: ClientErrorCode,
    message: string,
    { outcome, retriable, cause }: ErrorDetails,
  ) {
    super(message, cause === undefined ? undefined : { cause });
    this.outcome = outcome;
    this.retriable = retriable;
  }
}

/**
 * What an unsuccessful call may have done. `"repeatable"` is an unknown outcome of a call that is safe to
 * repeat, such as a commit.
 */
export type Effect = Outcome | "repeatable";

export function detailsOf(effect: Effect, isTransient: boolean, cause: unknown): ErrorDetails {
  const outcome = effect === "failed" ? "failed" : "unknown";
  return { outcome, retriable: isTransient && effect !== "unknown", cause };
}

/** Translates an error of `client/`. A `ClientError` or an invalid argument is returned unchanged. */
export function toClientError(operation: string, error: unknown, effect: Effect): Error {
  if (error instanceof ClientError || error instanceof TypeError || error instanceof RangeError) {
    return error;
  }
  const source = error instanceof Error && error.cause instanceof KafkaError ? error.cause : error;
  const isTransient = isRetriableError(source);
  const fallback = isTransient ? "NETWORK_EXCEPTION" : "UNEXPECTED";
  return new ClientError(
    source instanceof KafkaError ? source.errorName : fallback,
    `${operation} failed: ${messageOf(error)}`,
    detailsOf(effect, isTransient, error),
  );
}

type RawRecords = readonly ConsumerRecord<Uint8Array, Uint8Array>[];

export class RecordError extends ClientError {
  override name = "RecordError";
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Private, so that logging the error does not print the records. */
  readonly #records: RawRecords;

  constructor(
    code: "DECODE_FAILED" | "HANDLER_FAILED",
    records: RawRecords,
    readonly attempt: number,
    cause: unknown,
  ) {
    const [{ topic, partition, offset }] = records;
    const isDecoding = code === "DECODE_FAILED";
    super(
      code,
      `Failed to ${isDecoding ? "decode" : "handle"} ${topic}-${partition} at offset ${offset}: ` +
        `${messageOf(cause)}. Fix the cause, or let onError retry, skip or pause.`,
      { outcome: isDecoding ? "failed" : "unknown", retriable: false, cause },
    );
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.#records = records;
  }

  get records(): RawRecords {
    return this.#records;
  }
}
