/** Reads the state of a cluster and plans a drain, a rebalance or a preferred leader election. */
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { ClusterClient } from "../../cluster.ts";
import { readMinIsr } from "../min_isr.ts";
import { type Disks, readDisks } from "./disks.ts";
import {
  type ClusterPartition,
  listReassignments,
  partitionLabel,
  readNodes,
  readPartitions,
} from "./layout.ts";
import { buildPlan, type Goal, type Plan } from "./plan.ts";

/** Metadata omits the topics that the caller may not describe, but DescribeLogDirs lists them. */
async function findHiddenTopics(
  cluster: ClusterClient,
  partitions: readonly ClusterPartition[],
  disks: Disks,
): Promise<string[]> {
  const onDisk = new Set(disks.values().flatMap(({ sizes }) => sizes.keys()));
  const unlisted = onDisk.difference(new Set(partitions.map(({ topic }) => topic)));
  if (unlisted.size === 0) return [];
  // The others have just been created or deleted.
  const { topics } = await cluster.metadata([...unlisted]);
  return topics.filter(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED).map((
    { name },
  ) => name!);
}

async function minIsrOfUnderReplicated(
  cluster: ClusterClient,
  partitions: readonly ClusterPartition[],
): Promise<Map<string, number>> {
  const affected = partitions.filter(({ inSync, replicas }) => inSync.length < replicas.length);
  try {
    return await readMinIsr(cluster, [...new Set(affected.map(({ topic }) => topic))]);
  } catch (error) {
    // Only a warning depends on it, and reassignments do not require DescribeConfigs.
    if (error instanceof KafkaError && error.errorName === "TOPIC_AUTHORIZATION_FAILED") {
      return new Map();
    }
    throw error;
  }
}

/** Requires the Describe permission for the cluster. Throws `KafkaError` and `ConnectionError`. */
export async function readPlan(cluster: ClusterClient, goal: Goal): Promise<Plan> {
  const reassigning = new Set((await listReassignments(cluster)).map(partitionLabel));
  const { nodes } = await readNodes(cluster);
  const partitions = await readPartitions(cluster);
  const movesData = goal.kind !== "election";
  const disks = await readDisks(cluster, movesData ? nodes.filter(({ isUp }) => isUp) : []);
  const hiddenTopics = await findHiddenTopics(cluster, partitions, disks);
  const minIsr = await minIsrOfUnderReplicated(cluster, movesData ? partitions : []);
  return buildPlan({ nodes, partitions, disks, reassigning, hiddenTopics, minIsr }, goal);
}

/** Identifies the goal and the changes of a plan, but not its sizes, which change with each write. */
export async function planId({ goal, changes }: Plan): Promise<string> {
  const steps = changes.map((
    each,
  ) => [partitionLabel(each), each.before, each.after, each.leaderAfter]);
  const digest = await crypto.subtle.digest(
    "SHA-256",
    new TextEncoder().encode(JSON.stringify([goal, steps])),
  );
  return new Uint8Array(digest, 0, 16).toHex();
}
