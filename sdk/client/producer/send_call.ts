/** One call of `Producer.send`: its records, and the outcome that their results add up to. */
import type { RecordMetadata } from "../../../client/producer/producer.ts";
import {
  MissingPartitionError,
  type TrackedRecord,
} from "../../../client/producer/topic_sender.ts";
import { messageOf } from "../../runtime/thrown.ts";
import type { Position } from "../api.d.ts";
import { ClientError, detailsOf, toClientError } from "../errors.ts";
import type { Destination } from "./destinations.ts";
import { type AnyRecord, asciiHeadersOf, bufferedSize, requireRecord } from "./record_encoder.ts";

/** An array is encoded in chunks of this size. An invalid record in the first chunk keeps all from being sent. */
const CHUNK_BYTES = 4 * 1024 * 1024;

const NONE: never[] = [];

export interface OutgoingRecord extends TrackedRecord {
  readonly call: SendCall;
  readonly index: number;
}

export interface CallObserver {
  onSettled(): void;
}

export class SendCall {
  isSettled = false;
  observer: CallObserver | null = null;
  /** Has the encoded records that have no result yet. */
  private records: (OutgoingRecord | undefined)[];
  private positions: Position[];
  private encodedCount = 0;
  private takenCount = 0;
  private completedCount = 0;
  private mayHaveWritten = false;
  private failure: unknown = null;

  constructor(
    readonly destination: Destination,
    private inputs: readonly AnyRecord[],
    private readonly isList: boolean,
    private readonly timestamp: number,
    private readonly resolve: (result: Position | Position[]) => void,
    private readonly reject: (error: Error) => void,
  ) {
    this.records = new Array(inputs.length);
    this.positions = isList ? new Array(inputs.length) : NONE;
  }

  get hasNext(): boolean {
    return this.takenCount < this.inputs.length;
  }

  /** Returns the next record to send, or null if an invalid one ended the call. The codecs must be bound. */
  take(): OutgoingRecord | null {
    try {
      if (this.takenCount === this.encodedCount) this.encodeChunk();
      return this.records[this.takenCount++]!;
    } catch (error) {
      this.fail(error);
      return null;
    }
  }

  private encodeChunk(): void {
    const encoder = this.destination.encoder!;
    for (let bytes = 0; bytes < CHUNK_BYTES && this.encodedCount < this.inputs.length;) {
      const index = this.encodedCount++;
      const input = this.inputs[index];
      requireRecord(input);
      const key = encoder.encode("key", input.key);
      const value = encoder.encode("value", input.value);
      const asciiHeaders = asciiHeadersOf(input.headers);
      const record: OutgoingRecord = {
        key: typeof key === "string" ? null : key,
        asciiKey: typeof key === "string" ? key : undefined,
        value: typeof value === "string" ? null : value,
        asciiValue: typeof value === "string" ? value : undefined,
        headers: asciiHeaders === undefined ? encoder.headers(input.headers) : undefined,
        asciiHeaders,
        timestamp: input.timestamp ?? this.timestamp,
        requestedPartition: input.partition,
        isCanceled: false,
        isInDoubt: false,
        partition: null,
        order: 0,
        call: this,
        index,
      };
      this.records[index] = record;
      bytes += bufferedSize(record);
    }
  }

  complete(record: OutgoingRecord, result: RecordMetadata | Error): void {
    if (this.isSettled) return;
    this.records[record.index] = undefined;
    if (result instanceof Error) {
      this.failure ??= result;
      this.mayHaveWritten ||= record.isInDoubt;
    } else {
      const { partition, offset } = result;
      const position = { topic: this.destination.topic.name, partition, offset };
      if (!this.isList) return this.succeed(position);
      this.mayHaveWritten = true;
      this.positions[record.index] = position;
    }
    if (++this.completedCount < this.inputs.length) return;
    if (this.failure === null) this.succeed(this.positions);
    else this.fail(this.failure);
  }

  /** Withdraws the remaining records. */
  fail(cause: unknown): void {
    if (this.isSettled) return;
    for (const record of this.records) {
      if (record === undefined) continue;
      record.isCanceled = true;
      this.mayHaveWritten ||= record.isInDoubt;
    }
    let error = toClientError(`send to ${this.destination.topic.name}`, cause, "failed");
    if (cause instanceof MissingPartitionError) {
      error = new ClientError(cause.errorName, error.message, detailsOf("failed", false, cause));
    }
    this.reject(this.mayHaveWritten ? withUnknownOutcome(error) : error);
    this.settle();
  }

  private succeed(result: Position | Position[]): void {
    this.resolve(result);
    this.settle();
  }

  private settle(): void {
    this.isSettled = true;
    this.inputs = this.records = this.positions = NONE;
    this.observer?.onSettled();
  }
}

function withUnknownOutcome(error: Error): ClientError {
  const [code, cause] = error instanceof ClientError
    ? [error.code, error.cause]
    : ["INVALID_RECORD" as const, error];
  const message = `${
    messageOf(error).replace(/\.$/, "")
  }. Records of this call may have been written.`;
  return new ClientError(code, message, detailsOf("unknown", false, cause));
}
