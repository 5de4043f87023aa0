/** Test helpers that produce and fetch records with a `WireClient`. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { LATEST, listOffsets } from "../../client/consumer/reader.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { EndTxn } from "../../protocol/messages/26_end_txn.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { type BatchOptions, buildBatch, type RecordInput } from "../../protocol/records/builder.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import type { WireClient } from "./wire_client.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The timestamp of test records, as Unix time in milliseconds. */
export const RECORD_TIME_MS = 1_700_000_000_000;

/** Builds a batch of records without keys. */
export function batchOf(values: readonly string[], options: BatchOptions = {}): Uint8Array {
  return buildBatch(
    values.map((value) => ({ timestamp: RECORD_TIME_MS, value: encoder.encode(value) })),
    options,
  );
}

/** Builds a single-record batch of exactly this size. */
export function batchOfSize(bytes: number): Uint8Array {
  for (let length = bytes; length > 0; length--) {
    const batch = batchOf(["x".repeat(length)]);
    if (batch.length === bytes) return batch;
  }
  throw new RangeError(`cannot build a batch of ${bytes} bytes`);
}

/** The last version that identifies topics by name instead of by ID. */
export const NAMED_VERSION = 12;

interface ProduceOptions {
  readonly partition?: number;
  readonly acks?: number;
  readonly version?: number;
  readonly timeoutMs?: number;
}

/** Produces a batch. Returns the partition's response. */
export async function produceBatch(
  client: WireClient,
  topic: string,
  records: Uint8Array,
  { partition = 0, acks = -1, version = NAMED_VERSION, timeoutMs = 10_000 }: ProduceOptions = {},
) {
  const { responses } = await client.request(Produce, version, {
    acks,
    timeoutMs,
    topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
  });
  return responses[0].partitionResponses[0];
}

export interface FetchTarget {
  readonly topic: string;
  readonly partition?: number;
  readonly offset?: number;
  readonly bytesMax?: number;
}

export interface FetchLimits {
  readonly maxWaitMs?: number;
  readonly minBytes?: number;
  readonly maxBytes?: number;
}

const BYTES_MAX = 50 * 1024 * 1024;

/** Fetches partitions by topic name. Returns their responses in order. */
export async function fetchPartitions(
  client: WireClient,
  targets: readonly FetchTarget[],
  { maxWaitMs = 0, minBytes = 1, maxBytes = BYTES_MAX }: FetchLimits = {},
) {
  const { responses } = await client.request(Fetch, NAMED_VERSION, {
    maxWaitMs,
    minBytes,
    maxBytes,
    sessionEpoch: -1,
    topics: targets.map(({ topic, partition = 0, offset = 0, bytesMax = BYTES_MAX }) => ({
      topic,
      partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: bytesMax }],
    })),
  });
  return responses.flatMap(({ partitions }) => partitions);
}

/** Returns the record values in the batches. The last batch may be truncated. */
export function valuesIn(bytes: Uint8Array | null): string[] {
  return [...batchesOf(bytes ?? new Uint8Array(0))].flatMap((batch) =>
    readRecords(new BatchView(batch.bytes, batch.at)).map(({ value }) => decoder.decode(value!))
  );
}

/** Returns all record values of a partition. */
export async function readValues(client: WireClient, topic: string, partition = 0) {
  const [{ records }] = await fetchPartitions(client, [{ topic, partition }]);
  return valuesIn(records);
}

const MARKER_POLL_MS = 10;

/** Writes a transaction to partition 0 of a single node, and waits for its marker. */
export async function transact(
  { client, wire }: { readonly client: ClusterClient; readonly wire: WireClient },
  transactionalId: string,
  topic: string,
  records: readonly RecordInput[],
  outcome: "commit" | "abort" | "open",
): Promise<void> {
  const { producerId, producerEpoch } = await client.withRetries(async () => {
    await client.request(FindCoordinator, { keyType: 1, coordinatorKeys: [transactionalId] });
    const init = { transactionalId, transactionTimeoutMs: 600_000 };
    const response = await wire.request(InitProducerId, 5, init);
    requireNoError(response.errorCode);
    return response;
  });
  const producer = { producerId, producerEpoch };
  const batch = buildBatch(records, { ...producer, transactional: true, baseSequence: 0 });
  const { responses } = await wire.request(Produce, 12, {
    transactionalId,
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name: topic, partitionData: [{ index: 0, records: batch }] }],
  });
  const [{ errorCode, baseOffset }] = responses[0].partitionResponses;
  requireNoError(errorCode);
  if (outcome === "open") return;
  const end = { ...producer, transactionalId, committed: outcome === "commit" };
  requireNoError((await wire.request(EndTxn, 5, end)).errorCode);
  await waitUntil(
    async () => (await listOffsets(client, topic, [0], LATEST, "committed")).get(0)! > baseOffset,
    "the transaction has ended",
    { intervalMs: MARKER_POLL_MS },
  );
}
