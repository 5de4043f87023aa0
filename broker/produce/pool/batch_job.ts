/** The CPU-heavy part of an append, which needs no state of the log and can run on any thread. */
import { KafkaError } from "../../../protocol/errors.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../../protocol/records/batch.ts";
import { DecompressError } from "../../../protocol/records/compression/compression.ts";
import { decompressBatch } from "../../../protocol/records/read.ts";
import { KEYLESS, type SealingNonce } from "../../../storage/encryption/batch_cipher.ts";
import type { PreparedBatch } from "../../../storage/log/log_appending.ts";
import {
  assignOffsets,
  type RecordRules,
  type ValidatedRecords,
  validateRecords,
} from "../../../storage/log/record_validator.ts";

export interface BatchJob {
  /** One batch with a complete header and a known codec. Its CRC is checked at the append. */
  readonly bytes: Uint8Array;
  /** Null if the job only decompresses. Its `rebuilt` batch is then that of `decompressBatch`. */
  readonly config: RecordRules & { readonly maxMessageBytes: number } | null;
  /** Unix time in milliseconds. */
  readonly nowMs: number;
  /** Null if the job does not encrypt. */
  readonly sealing: Sealing | null;
  /** Lowers the limit on the decompressed size of a batch that is validated. */
  readonly bytesMax?: number;
}

/** A nonce, and the header fields that the batch is expected to get. */
export interface Sealing {
  readonly nonce: SealingNonce;
  readonly baseOffset: number;
  readonly leaderEpoch: number;
}

/**
 * Receives the result of a job, whose bytes are valid only during the call if they are encrypted or
 * in shared memory. It is null if the job could not be run, in which case the caller does the work.
 */
export type OnJobDone = (prepared: PreparedBatch | null, workMs: number) => void;

/** Runs jobs concurrently, and completes them in any order. */
export interface BatchExecutor {
  /** `cold` if a job would wait for a thread to start, and `unavailable` if no job may be run. */
  readonly state: "cold" | "ready" | "unavailable";
  /** Whether `run` may be called now. */
  readonly hasCapacity: boolean;
  /** Whether the event loop is saturated while cores are spare, so that its time matters most. */
  readonly shouldRelieveLoop: boolean;
  /** The number of running threads. */
  readonly threadCount: number;
  /** Starts the first thread if there is none. */
  warmUp(): void;
  /** Copies the job before it returns, and calls `onDone` exactly once after it has returned. */
  run(job: BatchJob, onDone: OnJobDone): void;
  /** Completes the remaining jobs with null, and becomes unavailable. */
  close(): void;
}

/** Whether the result may be due to the job's `bytesMax`, so that only a full validation can tell. */
export function isInconclusive({ records }: PreparedBatch): boolean {
  return records instanceof KafkaError && records.errorName === "UNKNOWN_SERVER_ERROR";
}

/** Modifies the header in `job.bytes` only if it encrypts. The result is valid until the next job. */
export function runBatchJob(job: BatchJob): PreparedBatch {
  const { config, nowMs, sealing, bytesMax } = job;
  const batch = new BatchView(job.bytes);
  if (config === null) return { records: decompressRecords(batch), sealed: null };
  let records: ValidatedRecords;
  try {
    records = validateRecords(batch, { config, origin: "client", nowMs }, bytesMax);
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return { records: error, sealed: null };
  }
  if (records.rebuilt !== null && records.rebuilt.size > config.maxMessageBytes) {
    // The log rejects the batch by the size in its header, so the rest need not be returned.
    const rebuilt = new BatchView(records.rebuilt.bytes.slice(0, BATCH_HEADER_BYTES));
    return { records: { ...records, rebuilt }, sealed: null };
  }
  if (sealing === null) return { records, sealed: null };
  const { nonce, baseOffset, leaderEpoch } = sealing;
  const assigned = assignOffsets(batch, records, { config, baseOffset, leaderEpoch, nowMs });
  return { records, sealed: KEYLESS.sealWith(assigned, nonce) };
}

function decompressRecords(batch: BatchView): PreparedBatch["records"] {
  try {
    const rebuilt = decompressBatch(batch);
    const recordBytes = rebuilt.size - BATCH_HEADER_BYTES;
    return { maxTimestamp: batch.maxTimestamp, recordBytes, rebuilt };
  } catch (error) {
    if (!(error instanceof DecompressError)) throw error;
    return new KafkaError("CORRUPT_MESSAGE", error.message);
  }
}

/** The total size of the batches that a job has produced. */
export function outputBytesOf({ records, sealed }: PreparedBatch): number {
  if (records instanceof KafkaError) return 0;
  return (records.rebuilt?.bytes.length ?? 0) + (sealed?.bytes.length ?? 0);
}

/** Copies the batches of a result to `target`, the rebuilt one first, and returns the copy. */
export function copyOutput(prepared: PreparedBatch, target: Uint8Array): PreparedBatch {
  const { records, sealed } = prepared;
  if (records instanceof KafkaError) return prepared;
  let end = 0;
  const copy = (batch: BatchView | null) => {
    if (batch === null) return null;
    target.set(batch.bytes, end);
    return new BatchView(target.subarray(end, end += batch.bytes.length));
  };
  return { records: { ...records, rebuilt: copy(records.rebuilt) }, sealed: copy(sealed) };
}
