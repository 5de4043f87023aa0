/** Reads the leaders, offsets and configs of many topics with a few requests. */
import { chunks } from "../../../lib/collections/chunks.ts";
import { ErrorCode, errorMessage, errorName, KafkaError } from "../../../protocol/errors.ts";
import { configValues, describeConfigs, topicResource } from "../../admin/configs.ts";
import { failedTo } from "../../admin/requests.ts";
import { type ClusterClient, ConnectionError, type Node, requireNoError } from "../../cluster.ts";
import type { Isolation, TopicPartition } from "../../consumer/fetch.ts";
import { EARLIEST, LATEST, listOffsetsOn } from "../../consumer/reader.ts";

const PARTITIONS_PER_REQUEST = 2_000;

export interface TopicLayout {
  readonly topicId: string;
  /** By partition; null if it has no leader. */
  readonly leaders: readonly (Node | null)[];
  /** By partition; the in-sync replicas whose brokers are online. */
  readonly isrs: readonly (readonly Node[])[];
}

export type Layout = ReadonlyMap<string, TopicLayout>;

export interface Bounds {
  readonly start: number;
  readonly stable: number;
  readonly end: number;
}

export interface TopicBounds {
  readonly topicId: string;
  readonly partitions: readonly Bounds[];
}

export type Configs = Readonly<Partial<Record<string, string>>>;

export function isClusterError(error: unknown): error is KafkaError | ConnectionError {
  return error instanceof KafkaError || error instanceof ConnectionError;
}

export function partitionError(code: number, { topic, partition }: TopicPartition): KafkaError {
  return new KafkaError(errorName(code), `${topic}-${partition}: ${errorMessage(code)}`);
}

/** Omits the topics that do not exist, and throws any other error. */
export async function readLayout(client: ClusterClient, names: readonly string[]): Promise<Layout> {
  const { brokers, topics } = await client.metadata(names);
  const nodes = new Map(brokers.map(({ nodeId: id, host, port }) => [id, { id, host, port }]));
  const layout = new Map<string, TopicLayout>();
  for (const { name, errorCode, topicId, partitions } of topics) {
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
    requireNoError(errorCode, `topic ${name}: ${errorMessage(errorCode)}`);
    const sorted = partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
    const isrs = sorted.map(({ isrNodes }) => isrNodes.flatMap((id) => nodes.get(id) ?? []));
    const leaders = sorted.map(({ leaderId }) => nodes.get(leaderId) ?? null);
    layout.set(name!, { topicId, leaders, isrs });
  }
  return layout;
}

async function listAll(
  client: ClusterClient,
  layout: Layout,
  timestamp: number,
  isolation: Isolation,
): Promise<Map<string, number[]>> {
  const offsets = new Map(Array.from(layout.keys(), (name): [string, number[]] => [name, []]));
  const all = [...layout].flatMap(([topic, { leaders }]) =>
    leaders.map((leader, partition) => ({ topic, partition, leader }))
  );
  await Promise.all(Array.from(Map.groupBy(all, ({ leader }) => leader), async ([leader, led]) => {
    if (leader === null) throw partitionError(ErrorCode.LEADER_NOT_AVAILABLE, led[0]);
    for (const chunk of chunks(led, PARTITIONS_PER_REQUEST)) {
      for (const each of await listOffsetsOn(client, leader, chunk, timestamp, isolation)) {
        if (each.errorCode !== ErrorCode.NONE) throw partitionError(each.errorCode, each);
        offsets.get(each.topic)![each.partition] = each.offset;
      }
    }
  }));
  const missing = all.find(({ topic, partition }) => (offsets.get(topic)![partition] ?? -1) < 0);
  if (missing !== undefined) throw partitionError(ErrorCode.OFFSET_NOT_AVAILABLE, missing);
  return offsets;
}

/** Omits the topics that do not exist. Throws, without a retry, if any partition is unavailable. */
export async function readBounds(
  client: ClusterClient,
  names: readonly string[],
): Promise<Map<string, TopicBounds>> {
  const layout = await readLayout(client, names);
  // This order keeps start ≤ stable ≤ end while the logs change.
  const starts = await listAll(client, layout, EARLIEST, "uncommitted");
  const stable = await listAll(client, layout, LATEST, "committed");
  const ends = await listAll(client, layout, LATEST, "uncommitted");
  return new Map(Array.from(layout, ([name, { topicId }]) => {
    const partitions = ends.get(name)!
      .map((end, i) => ({ start: starts.get(name)![i], stable: stable.get(name)![i], end }));
    return [name, { topicId, partitions }];
  }));
}

/** Returns the effective values of `keys`, by topic. */
async function readTopicConfigs(
  client: ClusterClient,
  names: readonly string[],
  keys: readonly string[],
): Promise<Map<string, Configs>> {
  const described = await describeConfigs(client, names.map(topicResource), { keys });
  return new Map(described.map(({ name, error, configs }) => {
    if (error !== null) throw failedTo(`describe the configs of topic ${name}`, error);
    return [name, configValues(configs)];
  }));
}

export function isCompacted(configs: Configs): boolean {
  return configs["cleanup.policy"]?.includes("compact") === true;
}

export interface DescribedLogs extends TopicBounds {
  readonly configs: Configs;
}

/** Like `readBounds`, with retries, `cleanup.policy` and the configs in `keys`. */
export function describeLogs(
  client: ClusterClient,
  names: readonly string[],
  keys: readonly string[] = [],
): Promise<Map<string, DescribedLogs>> {
  return client.withRetries(async () => {
    const bounds = await readBounds(client, names);
    const configs = await readTopicConfigs(client, [...bounds.keys()], ["cleanup.policy", ...keys]);
    return new Map(
      Array.from(bounds, ([name, each]) => [name, { ...each, configs: configs.get(name)! }]),
    );
  });
}
