/**
 * Decides which batches are validated, recompressed and encrypted in the thread pool, and which on
 * the event loop. ADR 27 has the measurements behind the thresholds.
 */
import type { Partition } from "../../cluster/replicas/partition.ts";
import { type Aead, fastestAead } from "../../lib/crypto/aead.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../protocol/records/batch.ts";
import { Compression, MAX_COMPRESSION_ID } from "../../protocol/records/compression/compression.ts";
import type { PreparedBatch } from "../../storage/log/log_appending.ts";
import type { LogConfig } from "../../storage/log/log_config.ts";
import { storedCompression } from "../../storage/log/record_validator.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import type { PartitionRecords } from "./partition_records.ts";
import { isInconclusive, runBatchJob } from "./pool/batch_job.ts";
import type { BatchPool } from "./pool/batch_pool.ts";

/** Work is the estimated time on the event loop, in microseconds. A handoff costs about this much CPU. */
const REQUEST_WORK_MIN = 200;

/** The event loop's share of that cost, which is all that counts if it is saturated. */
const SATURATED_REQUEST_WORK_MIN = 50;

/** The batches of a request share its thread wake-ups, so each one needs less. */
const BATCH_WORK_MIN = 25;

/** The event loop abandons a batch that turns out to be more work than this. */
const INLINE_WORK_MAX = 500;

/** The same limit while no thread is running, because a start takes much longer. */
const COLD_INLINE_WORK_MAX = 4000;

const KIB = 1024;

/** The work per KiB of decompressed records, by codec ID. */
const VALIDATION_WORK = [0, 1.8, 1.2, 0.8, 1.2];
const COMPRESSION_WORK = [0.5, 20, 3, 3, 12];

/** Higher levels are up to 100 times as slow, and allocate a large context even for a small batch. */
const FAST_ZSTD_LEVEL_MAX = 3;

/** The work per KiB, less that of copying the result back. OpenSSL's AES is almost as fast as that. */
const ENCRYPTION_WORK: Record<Aead, number> = { "aes-256-gcm": 0, "chacha20-poly1305": 1 };

/** Returns the partition if this broker leads it, and the batch may be worth preparing. */
function destinationOf(
  { topic, index, records, rejection }: PartitionRecords,
  { services }: RequestContext,
): Partition | null {
  if (rejection !== ErrorCode.NONE) return null;
  const partition = services.replicas.find(topic!, index);
  if (partition === undefined || !partition.isLeader) return null;
  const { config } = partition.log;
  const compression = BatchView.compressionOf(records);
  if (!config.encrypted && !usesCodec(compression, config)) return null;
  // The log rejects these batches before it reads their records.
  const { size } = new BatchView(records);
  const isRejected = size < BATCH_HEADER_BYTES || size > config.maxMessageBytes ||
    compression > MAX_COMPRESSION_ID;
  return isRejected ? null : partition;
}

function usesCodec(compression: number, config: LogConfig): boolean {
  return compression !== Compression.NONE || storedCompression(compression, config) !== compression;
}

function workPerByte({ compression }: BatchView, config: LogConfig): number {
  const stored = storedCompression(compression, config);
  if (stored !== compression) {
    const isSlow = stored === Compression.ZSTD &&
      config.compressionLevels.zstd > FAST_ZSTD_LEVEL_MAX;
    return isSlow ? Infinity : (VALIDATION_WORK[compression] + COMPRESSION_WORK[stored]) / KIB;
  }
  if (compression !== Compression.NONE) return VALIDATION_WORK[compression] / KIB;
  return config.logAppendTime ? 0 : ENCRYPTION_WORK[fastestAead().aead] / KIB;
}

function estimateWork(batch: BatchView, partition: Partition, pool: BatchPool): number {
  const expansion = batch.compression === Compression.NONE ? 1 : pool.expansionOf(partition);
  return batch.size * Math.max(1, expansion) * workPerByte(batch, partition.log.config);
}

/**
 * Submits the batches that are expected to be worth it, so that they are processed concurrently.
 * Returns whether there were any. The caller must release their tasks.
 */
export function offloadBatches(
  requested: readonly PartitionRecords[],
  context: RequestContext,
): boolean {
  const { client, services: { batchPool, replicas } } = context;
  // If a partition is listed twice, only its last entry is appended.
  let chosen: Map<Partition, PartitionRecords> | undefined;
  let totalWork = 0;
  for (const each of requested) {
    // This loop does not yield, so new logs are left for the append to create.
    if (replicas.isPending(each.topic!, each.index)) continue;
    const partition = destinationOf(each, context);
    if (partition === null) continue;
    const work = estimateWork(new BatchView(each.records), partition, batchPool);
    if (work < BATCH_WORK_MIN) continue;
    (chosen ??= new Map()).set(partition, each);
    totalWork += work;
  }
  if (chosen === undefined || totalWork < SATURATED_REQUEST_WORK_MIN) return false;
  const { executor } = batchPool;
  if (totalWork < REQUEST_WORK_MIN && !executor.shouldRelieveLoop) return false;
  if (executor.state === "cold") executor.warmUp();
  if (executor.state !== "ready") return false;
  for (const [partition, each] of chosen) each.task = batchPool.submit(client, each, partition);
  return true;
}

/**
 * Returns what the log needs for an append that follows immediately, or undefined if the log does
 * all of the work. If it returns a promise, it must be called again once that has resolved.
 */
export function prepareBatch(
  each: PartitionRecords,
  context: RequestContext,
): PreparedBatch | undefined | Promise<void> {
  const { client, throttle, services: { batchPool } } = context;
  const waiting = each.task?.wait() ?? null;
  if (waiting !== null) return waiting;
  if (each.task !== null) throttle?.addTime(each.task.workMs);
  const partition = destinationOf(each, context);
  if (partition === null) return undefined;
  const { config } = partition.log;
  const batch = new BatchView(each.records);
  let prepared: PreparedBatch | undefined;
  if (each.task?.config === config) prepared = each.task.result();
  else if (usesCodec(batch.compression, config) && batchPool.executor.state !== "unavailable") {
    prepared = prepareInline(batch, config, context);
    if (prepared === undefined) {
      each.task?.release();
      each.task = batchPool.submit(client, each, partition);
      return each.task.wait() ?? undefined;
    }
  }
  if (prepared !== undefined) batchPool.recordExpansion(partition, batch, prepared);
  return prepared;
}

/** Returns undefined if the batch is too much work for the event loop. */
function prepareInline(
  batch: BatchView,
  config: LogConfig,
  { services: { batchPool, clock } }: RequestContext,
): PreparedBatch | undefined {
  const workMax = batchPool.executor.state === "cold" ? COLD_INLINE_WORK_MAX : INLINE_WORK_MAX;
  const bytesMax = Math.floor(workMax / workPerByte(batch, config));
  if (batch.size > bytesMax) return undefined;
  const job = { bytes: batch.bytes, config, nowMs: clock.now(), sealing: null, bytesMax };
  const prepared = runBatchJob(job);
  return isInconclusive(prepared) ? undefined : prepared;
}
