/** Finds out how a topic's producers write, from the newest records of a few partitions. */
import { ErrorCode } from "../../../protocol/errors.ts";
import { nullOn } from "../../admin/requests.ts";
import { isAuthorized, topicMetadata } from "../../admin/topics.ts";
import type { ClusterClient } from "../../cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "../../consumer/reader.ts";
import { BULK_WAIT_MS_MAX, fetchFromEitherTier } from "../../consumer/remote_fetch.ts";
import { storedBatches, type StoredRecord } from "../../consumer/stored_records.ts";
import { readSchemaMark } from "../../schema_registry/wire_format.ts";
import { KeyPlacements, type Partitioner } from "./partitioners.ts";

const SAMPLED_PARTITIONS_MAX = 8;
const RECORDS_PER_PARTITION = 64;
const FETCH_BYTES = 256 * 1024;

/** Yields nothing if the principal may not read the topic. */
async function* sampleRecords(
  cluster: ClusterClient,
  topic: string,
  partitionCount: number,
): AsyncGenerator<[record: StoredRecord, partition: number]> {
  const [metadata] = await cluster.withRetries(() =>
    topicMetadata(cluster, [topic], { includeOperations: true })
  );
  if (isAuthorized(metadata, "READ") === false) return;
  const partitions = Array.from({ length: partitionCount }, (_, partition) => partition);
  const starts = await listOffsets(cluster, topic, partitions, EARLIEST);
  const ends = await listOffsets(cluster, topic, partitions, LATEST);
  const filled = partitions.filter((partition) => ends.get(partition)! > starts.get(partition)!);
  for (const partition of filled.slice(0, SAMPLED_PARTITIONS_MAX)) {
    const offset = Math.max(starts.get(partition)!, ends.get(partition)! - RECORDS_PER_PARTITION);
    // Retention may have deleted the records meanwhile, and old brokers list no permissions.
    const fetched = await fetchFromEitherTier(cluster, { topic, partition, offset }, {
      maxWaitMs: 0,
      bytesMax: FETCH_BYTES,
      isolation: "uncommitted",
      remoteWaitMs: BULK_WAIT_MS_MAX,
    }).catch(nullOn("OFFSET_OUT_OF_RANGE", "TOPIC_AUTHORIZATION_FAILED"));
    for (const { records } of fetched === null ? [] : storedBatches(fetched, offset)) {
      for (const record of records) {
        if (record.control === null) yield [record, partition];
      }
    }
  }
}

/**
 * Returns undefined if the topic has too few keys, if no partitioner matches them, or if the
 * principal may not read it. Throws `KafkaError`.
 */
export async function topicPartitioner(
  cluster: ClusterClient,
  topic: string,
  partitionCount: number,
): Promise<Partitioner | undefined> {
  const keys = new KeyPlacements();
  for await (const [{ key }, partition] of sampleRecords(cluster, topic, partitionCount)) {
    if (key !== null) keys.add(key, partition);
  }
  const partitioner = keys.proven();
  return partitioner && keys.matches(partitioner, partitionCount) ? partitioner : undefined;
}

/**
 * Whether the topic's keys or values have schema IDs. False if the topic does not exist, or if the
 * principal may not read it. Throws `KafkaError`.
 */
export async function hasSchemaIds(
  cluster: ClusterClient,
  topic: string,
  isKey: boolean,
): Promise<boolean> {
  const { topics: [metadata] } = await cluster.withRetries(() => cluster.metadata([topic]));
  if (metadata.errorCode !== ErrorCode.NONE) return false;
  for await (const [record] of sampleRecords(cluster, topic, metadata.partitions.length)) {
    const bytes = isKey ? record.key : record.value;
    if (bytes !== null && readSchemaMark(bytes, isKey, record.headers) !== null) return true;
  }
  return false;
}
