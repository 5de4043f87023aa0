/** The record in the topic `APP-topology`, which describes the topology that the existing state belongs to. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { fetchBatches } from "../../../client/consumer/fetch.ts";
import { decodeRecords, EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { codeOf, ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { Record as KafkaRecord } from "../../../protocol/records/read.ts";
import { TopologyError } from "../model/errors.ts";
import type { Definition } from "../model/plan.ts";
import { describeTopics } from "./topics.ts";

const RECORD_KEY = "topology";
const RECORD_VERSION = 1;

/** Long enough for the coordinator to abort the transaction of a crashed instance. */
const OPEN_TRANSACTION_TIMEOUT_MS = 60_000;

/** It is written before the application first writes to any of its `topics`. */
export interface TopologyRecord {
  readonly definitions: readonly Definition[];
  /** The topic ID of each internal topic, including the one that holds this record. */
  readonly topics: Readonly<Record<string, string>>;
  /** The topic ID of each source topic. Earlier versions omit it. */
  readonly sources?: Readonly<Record<string, string>>;
  /** The IDs of both kinds in the cluster that the application came from, and to which a rollback returns it. */
  readonly mirroredFrom?: Readonly<Record<string, string>>;
  /** The internal topics of removed stores and repartitions, which `reset` deletes too. */
  readonly retired: readonly string[];
  /** Local state with another ID is discarded. A restore of the cluster changes it. */
  readonly stateId?: string;
}

export function topologyTopic(applicationId: string): string {
  return `${applicationId}-topology`;
}

/** Yields a partition's committed records from `offset` to its current end. It waits for open transactions. */
export async function* committedRecords(
  cluster: ClusterClient,
  topic: string,
  partition: number,
  offset = 0,
): AsyncGenerator<KafkaRecord> {
  const end = await listOffset(cluster, topic, partition, LATEST);
  offset = Math.max(offset, await listOffset(cluster, topic, partition, EARLIEST));
  while (offset < end) {
    const { records, nextOffset } = await cluster.withRetries(async () => {
      const position = new Map([[partition, offset]]);
      const fetched = await fetchBatches(cluster, topic, position, { isolation: "committed" });
      const decoded = await decodeRecords(fetched.get(partition)!, offset);
      if (decoded.nextOffset > offset) return decoded;
      const message = `An open transaction blocks offset ${offset} of ${topic}-${partition}`;
      throw new KafkaError("OFFSET_NOT_AVAILABLE", message);
    }, OPEN_TRANSACTION_TIMEOUT_MS);
    yield* records;
    offset = nextOffset;
  }
}

function parseRecord({ key, value }: KafkaRecord): TopologyRecord | null {
  const decoder = new TextDecoder();
  if (key === null || value === null || decoder.decode(key) !== RECORD_KEY) return null;
  try {
    const { version, ...record } = parsePlainJson(decoder.decode(value));
    return version === RECORD_VERSION ? record : null;
  } catch {
    // The caller reports the record as invalid.
    return null;
  }
}

/** Returns null if nothing is recorded. Throws `TopologyError` if the topic holds other data. */
export async function readTopologyRecord(
  cluster: ClusterClient,
  applicationId: string,
): Promise<TopologyRecord | null> {
  const topic = topologyTopic(applicationId);
  if ((await describeTopics(cluster, [topic])).size === 0) return null;
  let latest: TopologyRecord | null = null;
  for await (const record of committedRecords(cluster, topic, 0)) {
    latest = parseRecord(record);
    if (latest !== null) continue;
    throw new TopologyError(
      `The record at offset ${record.offset} of topic ${topic} was not written by this version of ` +
        "takhin/streams. Upgrade the library, or choose another application ID.",
    );
  }
  return latest;
}

/**
 * A restore cannot change a record that it has lost, but it raises the leader epoch. Unlike a random ID, that is the
 * same for instances that start together.
 */
export async function stateIdOf(
  cluster: ClusterClient,
  applicationId: string,
  record: TopologyRecord | null,
): Promise<string | undefined> {
  if (record !== null) return record.stateId;
  const { partitions } = await cluster.withRetries(() =>
    cluster.topic(topologyTopic(applicationId))
  );
  const [{ leaderEpoch }] = partitions;
  return leaderEpoch > 0 ? `epoch-${leaderEpoch}` : undefined;
}

export async function writeTopologyRecord(
  cluster: ClusterClient,
  applicationId: string,
  record: TopologyRecord,
): Promise<void> {
  const encoder = new TextEncoder();
  const producer = new Producer(cluster, {
    topic: topologyTopic(applicationId),
    allowAutoTopicCreation: false,
  });
  await cluster.withRetries(() => producer.start());
  await producer.send({
    key: encoder.encode(RECORD_KEY),
    value: encoder.encode(JSON.stringify({ version: RECORD_VERSION, ...record })),
    timestamp: cluster.clock.now(),
  }, 0);
  await producer.flush();
}

/**
 * Returns the ID of another application that has recorded an internal topic, or null. Names can collide: store
 * `eu-totals` of application `shop` has the same changelog as store `totals` of `shop-eu`.
 */
export async function otherOwnerOf(
  cluster: ClusterClient,
  applicationId: string,
  topic: string,
): Promise<string | null> {
  const parts = topic.split("-");
  for (let length = 1; length < parts.length - 1; length++) {
    const candidate = parts.slice(0, length).join("-");
    if (candidate === applicationId) continue;
    const record = await readTopologyRecord(cluster, candidate).catch((error) => {
      // A topic that holds other data, or that this principal cannot read, is no evidence.
      if (error instanceof TopologyError) return null;
      if (codeOf(error) === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return null;
      throw error;
    });
    if (record !== null && topic in record.topics) return candidate;
  }
  return null;
}
