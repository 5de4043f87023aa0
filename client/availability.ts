/** Reads that continue during an outage, and report which partitions or coordinators they could not reach. */
import { ErrorCode, errorMessage, KafkaError } from "../protocol/errors.ts";
import type { BrokerMonitor } from "./broker_monitor.ts";
import { type ClusterClient, isRetriableError, type Node, requireNoError } from "./cluster.ts";
import type { Isolation } from "./consumer/fetch.ts";
import { partitionName } from "./admin/group_offsets.ts";
import { listOffsets } from "./consumer/reader.ts";

/** An error message names at most this many partitions. */
const LISTED_PARTITIONS_MAX = 10;

export interface MonitoredCluster {
  readonly cluster: ClusterClient;
  readonly monitor: BrokerMonitor;
}

export const ascending = (numbers: Iterable<number>): number[] =>
  [...new Set(numbers)].sort((a, b) => a - b);

export function partitionsUnavailableError(
  topic: string,
  partitions: readonly number[],
): KafkaError {
  const names = partitions.slice(0, LISTED_PARTITIONS_MAX).map((each) =>
    partitionName(topic, each)
  );
  const more = partitions.length > LISTED_PARTITIONS_MAX
    ? ` and ${partitions.length - LISTED_PARTITIONS_MAX} more`
    : "";
  return new KafkaError(
    "LEADER_NOT_AVAILABLE",
    `No leader is available for ${names.join(", ")}${more}`,
  );
}

export function coordinatorsUnavailableError(brokers: readonly number[]): KafkaError {
  const subject = brokers.length === 1
    ? `the coordinator on broker ${brokers[0]} is`
    : `the coordinators on brokers ${brokers.join(", ")} are`;
  return new KafkaError(
    "COORDINATOR_NOT_AVAILABLE",
    `The list is incomplete: ${subject} unavailable`,
  );
}

/**
 * The brokers whose groups or transactions are missing from a list, given the partitions of the coordinators'
 * internal topic. Metadata omits fenced brokers, so the brokers that failed to respond are not enough.
 */
export function unavailableCoordinators(
  partitions: readonly { readonly leader: number; readonly replicas: readonly number[] }[],
  responded: ReadonlySet<number>,
): number[] {
  return ascending(partitions.flatMap(({ leader, replicas }) => {
    if (leader >= 0) return responded.has(leader) ? [] : [leader];
    const down = replicas.filter((id) => !responded.has(id));
    return down.length > 0 ? down : replicas;
  }));
}

/** Resolves to null if the read fails with a retriable error. */
export async function ifAvailable<T>(read: Promise<T>): Promise<T | null> {
  try {
    return await read;
  } catch (error) {
    if (isRetriableError(error)) return null;
    throw error;
  }
}

/** Returns the leader ID of each partition of the topics, by `partitionName`, and the live brokers among them. */
export async function partitionLeaders(
  cluster: ClusterClient,
  names: readonly string[],
): Promise<{ leaders: Map<string, number>; nodes: Node[] }> {
  const { brokers, topics } = await cluster.metadata(names);
  const leaders = new Map(
    topics.flatMap(({ name, partitions }) =>
      partitions.map((each) => [partitionName(name!, each.partitionIndex), each.leaderId])
    ),
  );
  const ids = new Set(leaders.values());
  const nodes = brokers.filter(({ nodeId }) => ids.has(nodeId))
    .map(({ nodeId: id, host, port }) => ({ id, host, port }));
  return { leaders, nodes };
}

export interface AvailableOffsets {
  readonly offsets: ReadonlyMap<number, number>;
  readonly unavailable: readonly number[];
}

/** Like `listOffsets`. Partitions that do not exist are in neither part of the result. */
export async function availableOffsets(
  { cluster, monitor }: MonitoredCluster,
  topic: string,
  partitions: readonly number[],
  timestamp: number,
  isolation?: Isolation,
): Promise<AvailableOffsets> {
  const { brokers, topics: [{ errorCode, partitions: all }] } = await cluster.metadata([topic]);
  const offsets = new Map<number, number>();
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return { offsets, unavailable: [] };
  requireNoError(errorCode, `topic ${topic}: ${errorMessage(errorCode)}`);
  const requested = new Set(partitions);
  const existing = all.filter(({ partitionIndex }) => requested.has(partitionIndex));
  const byLeader = Map.groupBy(existing, ({ leaderId }) => leaderId);
  await Promise.all(brokers.map(async ({ nodeId: id, host, port }) => {
    const led = byLeader.get(id)?.map(({ partitionIndex }) => partitionIndex);
    if (led === undefined) return;
    const list = () => listOffsets(cluster, topic, led, timestamp, isolation);
    const found = await ifAvailable(monitor.read({ id, host, port }, list));
    for (const [partition, offset] of found ?? []) offsets.set(partition, offset);
  }));
  const indexes = existing.map(({ partitionIndex }) => partitionIndex);
  return { offsets, unavailable: ascending(indexes.filter((each) => !offsets.has(each))) };
}

/** Like `listOffsets`, but throws LEADER_NOT_AVAILABLE without waiting for a dead or hung leader. */
export async function requireOffsets(
  monitored: MonitoredCluster,
  topic: string,
  partitions: readonly number[],
  timestamp: number,
): Promise<ReadonlyMap<number, number>> {
  const { offsets, unavailable } = await availableOffsets(monitored, topic, partitions, timestamp);
  if (unavailable.length > 0) throw partitionsUnavailableError(topic, unavailable);
  const missing = partitions.find((partition) => !offsets.has(partition));
  if (missing === undefined) return offsets;
  throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `${topic} has no partition ${missing}`);
}

export function groupUnavailableError(groupId: string, cause: string): KafkaError {
  return new KafkaError(
    "COORDINATOR_NOT_AVAILABLE",
    `The coordinator of group "${groupId}" is unavailable: ${cause}`,
  );
}

/** Runs a read of a group. Throws COORDINATOR_NOT_AVAILABLE without waiting for a dead or hung coordinator. */
export async function readGroup<T>(
  { cluster, monitor }: MonitoredCluster,
  groupId: string,
  read: () => Promise<T>,
): Promise<T> {
  const node: Node = await cluster.withRetries(() => cluster.coordinator(groupId));
  try {
    return await monitor.read(node, read);
  } catch (error) {
    if (!isRetriableError(error) || error instanceof KafkaError) throw error;
    throw groupUnavailableError(groupId, error.message);
  }
}
