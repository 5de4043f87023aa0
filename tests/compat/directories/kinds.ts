/**
 * Fills log directories with every kind of topic, group and config. Each round sends the same
 * requests to either broker, so each continues from the state that the other left.
 */
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { CreatePartitions } from "../../../protocol/messages/37_create_partitions.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import {
  Compression,
  type CompressionId,
} from "../../../protocol/records/compression/compression.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";
import { addTopics } from "../../support/topics.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { featureLevels } from "./describe_state.ts";

/** Makes segments roll, get compacted and get deleted while the test runs. */
export const KINDS_CONFIG = {
  "log.cleaner.backoff.ms": "100",
  "log.flush.start.offset.checkpoint.interval.ms": "100",
  "log.initial.task.delay.ms": "1000",
  "log.retention.check.interval.ms": "200",
  "offsets.topic.num.partitions": "3",
  "transaction.state.log.num.partitions": "2",
};

/**
 * Segments roll by time. They must not roll on a full index: if Kafka recovers a segment that was
 * closed and reopened, it generates more entries than the index had and fails to start.
 */
const ROLLING = { "segment.ms": "20", "index.interval.bytes": "500" };

interface TopicKind {
  readonly configs?: Readonly<Record<string, string>>;
  readonly codec?: CompressionId;
  readonly records?: number;
  readonly partitions?: number;
}

export const TOPIC_KINDS: Readonly<Record<string, TopicKind>> = {
  "none": { partitions: 3 },
  "gzip": { codec: Compression.GZIP },
  "snappy": { codec: Compression.SNAPPY },
  "lz4": { codec: Compression.LZ4 },
  "zstd": { codec: Compression.ZSTD },
  "recompressed": { codec: Compression.GZIP, configs: { "compression.type": "zstd" } },
  "logappend": { configs: { "message.timestamp.type": "LogAppendTime" } },
  "rolled": { configs: ROLLING, records: 2000 },
  "rolled-gzip": { configs: ROLLING, records: 2000, codec: Compression.GZIP },
  "compacted": {
    configs: { ...ROLLING, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01" },
    records: 2000,
  },
  "retained": { configs: { ...ROLLING, "retention.bytes": "20000" }, records: 2000 },
  "deleted-records": { configs: ROLLING, records: 1000 },
  "wholly-deleted": { records: 100 },
  "empty": { partitions: 2, records: 0 },
  "grown": { partitions: 1 },
  "recreated": {},
};

const RECORDS = 300;
const KEYS = 50;
const TIMEOUT_MS = 30_000;
const TOPIC_RESOURCE = 2;
const BROKER_RESOURCE = 4;
const SET = 0;

const utf8 = (text: string) => new TextEncoder().encode(text);

/** Runs one round of all operations. Throws if the broker rejects any of them. */
export async function writeKinds(
  node: RunningNode,
  client: ClusterClient,
  tools: KafkaTools,
  round: number,
): Promise<void> {
  const { topics } = await client.metadata(null);
  const existing = new Set(topics.map(({ name }) => name));
  if (existing.has("recreated")) await deleteTopics(client, ["recreated"]);
  const missing = Object.keys(TOPIC_KINDS).filter((name) =>
    !existing.has(name) || name === "recreated"
  );
  await createTopics(client, [...missing, `deleted-${round}`]);
  await deleteTopics(client, [`deleted-${round}`]);
  if (existing.has("grown")) await addPartition(client, "grown");
  for (const name of Object.keys(TOPIC_KINDS)) await writeTopic(client, name, round);
  await deleteRecords(client, "deleted-records", -200);
  await deleteRecords(client, "wholly-deleted", 0);
  await alterConfigs(client, TOPIC_RESOURCE, "none", "retention.ms", String(10 ** 15 + round));
  await alterConfigs(client, BROKER_RESOURCE, "", "log.cleaner.io.buffer.size", "1048576");
  await alterConfigs(client, BROKER_RESOURCE, "1", "num.io.threads", String(8 + round));
  await commitOffsets(client, "offsets-only", [{ topic: "none", partition: 0, offset: round }]);
  await commitOffsets(client, `deleted-${round}`, [{ topic: "none", partition: 0, offset: round }]);
  await consume(node, "classic", tools);
  const hasConsumerProtocol = (await featureLevels(client)).get("group.version") === 1;
  if (hasConsumerProtocol) await consume(node, "consumer", tools);
  await tools.mustRun("kafka-consumer-groups", [
    "--bootstrap-server",
    node.bootstrap,
    "--delete",
    "--group",
    `deleted-${round}`,
  ]);
}

async function createTopics(client: ClusterClient, names: readonly string[]): Promise<void> {
  await addTopics(client, names.map((name) => ({ ...TOPIC_KINDS[name], name })));
}

async function deleteTopics(client: ClusterClient, names: readonly string[]): Promise<void> {
  const topics = names.map((name) => ({ name }));
  const { responses } = await client.request(DeleteTopics, { topics, timeoutMs: TIMEOUT_MS });
  for (const { errorCode, errorMessage } of responses) requireNoError(errorCode, errorMessage);
}

async function addPartition(client: ClusterClient, name: string): Promise<void> {
  const { partitions } = await client.withRetries(() => client.topic(name));
  const { results } = await client.request(CreatePartitions, {
    topics: [{ name, count: partitions.length + 1, assignments: null }],
    timeoutMs: TIMEOUT_MS,
    validateOnly: false,
  });
  for (const { errorCode, errorMessage } of results) requireNoError(errorCode, errorMessage);
}

/** Produces small batches with current timestamps to every partition of a topic. */
async function writeTopic(client: ClusterClient, name: string, round: number): Promise<void> {
  const { codec, records = RECORDS } = TOPIC_KINDS[name];
  const random = new SeededRandom(round + name.length);
  const producer = new Producer(client, { topic: name, compression: codec });
  if (records === 0) return;
  // The cached metadata may be for a deleted topic with the same name.
  await client.metadata([name]);
  await producer.start();
  for (let i = 0; i < records; i++) {
    const key = utf8(`key-${Math.floor(random.fraction() * KEYS)}`);
    const value = i % 20 === 7 ? null : utf8(`${round}:${i}:${random.bytes(20).toHex()}`);
    const timestamp = Date.now() - Math.floor(random.fraction() * 10);
    await producer.send({ key, value, timestamp }, i % producer.partitionCount);
    if (i % 10 === 9) await producer.flush();
  }
  await producer.flush();
}

/** Moves the log start offset to the log end offset plus `from`, which is zero or negative. */
async function deleteRecords(client: ClusterClient, name: string, from: number): Promise<void> {
  const offset = from + await listOffset(client, name, 0, LATEST);
  const response = await client.sendToLeader(name, 0, DeleteRecords, {
    topics: [{ name, partitions: [{ partitionIndex: 0, offset }] }],
    timeoutMs: TIMEOUT_MS,
  });
  requireNoError(response.topics[0].partitions[0].errorCode);
}

async function alterConfigs(
  client: ClusterClient,
  resourceType: number,
  resourceName: string,
  name: string,
  value: string,
): Promise<void> {
  const { responses } = await client.request(IncrementalAlterConfigs, {
    resources: [{ resourceType, resourceName, configs: [{ name, configOperation: SET, value }] }],
    validateOnly: false,
  });
  for (const { errorCode, errorMessage } of responses) requireNoError(errorCode, errorMessage);
}

/** Consumes more records in a group that is named after its protocol. */
async function consume(node: RunningNode, protocol: string, tools: KafkaTools): Promise<void> {
  await eventually(`a group consumes with the ${protocol} protocol`, async (observe) => {
    const { code, stderr } = await tools.run("kafka-console-consumer", [
      "--bootstrap-server",
      node.bootstrap,
      ...`--topic none --group ${protocol} --max-messages 40 --timeout-ms 20000`.split(" "),
      ...`--command-property group.protocol=${protocol}`.split(" "),
      ...`--command-property auto.offset.reset=earliest`.split(" "),
    ]);
    observe(stderr);
    return code === 0 ? true : undefined;
  });
}
