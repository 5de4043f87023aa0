/** Reads the offsets and sizes of many partitions with batched requests, and omits those that are unavailable. */
import { sleep } from "../../lib/async/clock.ts";
import { chunks } from "../../lib/collections/chunks.ts";
import { ErrorCode, errorName, isRetriable, KafkaError } from "../../protocol/errors.ts";
import type { MonitoredCluster } from "../availability.ts";
import { ConnectionError, type Node } from "../cluster.ts";
import { listOffsetsOn } from "../consumer/reader.ts";
import { partitionName } from "./group_offsets.ts";
import { describeLogDirs } from "./log_dirs.ts";

const PARTITIONS_PER_REQUEST = 2_000;

/** The leader of a new partition needs a moment to open its log. */
const ATTEMPTS_MAX = 4;
const RETRY_BACKOFF_MS = 250;

export interface LedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly leader: number;
}

export interface PartitionValues {
  /** By `partitionName`. */
  readonly values: Map<string, number>;
  /** The distinct reasons why values are missing. */
  readonly problems: Set<string>;
}

/**
 * Runs a read that depends on a broker, without waiting for a dead or hung one. Adds a broker or connection error
 * to `problems`.
 */
export async function tryBroker(
  { monitor }: MonitoredCluster,
  node: Node,
  problems: Set<string>,
  read: () => Promise<void>,
): Promise<void> {
  try {
    await monitor.read(node, read);
  } catch (error) {
    if (error instanceof KafkaError) problems.add(error.errorName);
    else if (error instanceof ConnectionError) problems.add(`broker ${node.id} is unreachable`);
    else throw error;
  }
}

async function queryLeaders(
  monitored: MonitoredCluster,
  nodes: readonly Node[],
  partitions: readonly LedPartition[],
  query: (node: Node, led: readonly LedPartition[], result: PartitionValues) => Promise<void>,
): Promise<PartitionValues> {
  const result: PartitionValues = { values: new Map(), problems: new Set() };
  const byLeader = Map.groupBy(partitions, ({ leader }) => leader);
  await Promise.all(Array.from(byLeader, async ([leader, led]) => {
    const node = nodes.find(({ id }) => id === leader);
    if (node === undefined) return void result.problems.add("LEADER_NOT_AVAILABLE");
    await tryBroker(monitored, node, result.problems, async () => {
      for (const chunk of chunks(led, PARTITIONS_PER_REQUEST)) await query(node, chunk, result);
    });
  }));
  return result;
}

/** Returns the offsets for a ListOffsets timestamp, such as `LATEST`. */
export function leaderOffsets(
  monitored: MonitoredCluster,
  nodes: readonly Node[],
  partitions: readonly LedPartition[],
  timestamp: number,
): Promise<PartitionValues> {
  const { cluster } = monitored;
  return queryLeaders(monitored, nodes, partitions, async (node, led, { values, problems }) => {
    for (let attempt = 1;; attempt++) {
      const errors = new Set<number>();
      const results = await listOffsetsOn(cluster, node, led, timestamp);
      for (const { topic, partition, errorCode, offset } of results) {
        if (errorCode !== ErrorCode.NONE) errors.add(errorCode);
        else if (offset >= 0) values.set(partitionName(topic, partition), offset);
      }
      if (attempt === ATTEMPTS_MAX || !errors.values().some(isRetriable)) {
        return errors.forEach((code) => problems.add(errorName(code)));
      }
      await sleep(cluster.clock, RETRY_BACKOFF_MS);
    }
  });
}

/** Returns the size of each partition on its leader's disk. This requires DESCRIBE on the cluster. */
export function leaderSizes(
  monitored: MonitoredCluster,
  nodes: readonly Node[],
  partitions: readonly LedPartition[],
): Promise<PartitionValues> {
  return queryLeaders(monitored, nodes, partitions, async (node, led, { values, problems }) => {
    for (const { errorCode, logs } of await describeLogDirs(monitored.cluster, node, led)) {
      if (errorCode !== ErrorCode.NONE) problems.add(errorName(errorCode));
      for (const { topic, partition, bytes, isFuture } of logs) {
        if (!isFuture) values.set(partitionName(topic, partition), bytes);
      }
    }
  });
}
