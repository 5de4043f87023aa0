/** Reads replica sizes and free disk space from the brokers' log directories. */
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { ifAvailable } from "../../availability.ts";
import type { ClusterClient, Node } from "../../cluster.ts";
import { describeLogDirs } from "../log_dirs.ts";
import type { PartitionId } from "./layout.ts";

/** A broker that does not respond within this time is skipped, and has unknown sizes. */
export const BROKER_MS_MAX = 5_000;

export interface BrokerDisks {
  /** Local bytes by topic and partition. Segments that are only in tiered storage do not count. */
  readonly sizes: ReadonlyMap<string, ReadonlyMap<number, number>>;
  /** Whether all log directories are online, so that a missing replica really has no data. */
  readonly isComplete: boolean;
  /** Free space in the directories that accept new replicas; null if unknown. */
  readonly freeBytes: number | null;
  /** Whether all online log directories are cordoned (KIP-1066). */
  readonly isCordoned: boolean;
}

/** By broker ID. Brokers that did not respond are omitted. */
export type Disks = ReadonlyMap<number, BrokerDisks>;

export function replicaSize(
  disks: Disks,
  broker: number | null,
  { topic, partition }: PartitionId,
): number | null {
  return broker === null ? null : disks.get(broker)?.sizes.get(topic)?.get(partition) ?? null;
}

/** Returns null if any value is unknown. */
export function sumIfKnown(values: readonly (number | null)[]): number | null {
  return values.reduce((sum, value) => sum === null || value === null ? null : sum + value, 0);
}

async function readBroker(
  cluster: ClusterClient,
  node: Node,
  selected: readonly PartitionId[] | null,
): Promise<BrokerDisks> {
  const results = await describeLogDirs(cluster, node, selected);
  const online = results.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
  const sizes = new Map<string, Map<number, number>>();
  for (const { topic, partition, bytes, isFuture } of online.flatMap(({ logs }) => logs)) {
    if (!isFuture) sizes.set(topic, (sizes.get(topic) ?? new Map()).set(partition, bytes));
  }
  const open = online.filter(({ isCordoned }) => !isCordoned);
  return {
    sizes,
    isComplete: online.length === results.length,
    freeBytes: sumIfKnown(open.map(({ usableBytes }) => usableBytes)),
    isCordoned: online.length > 0 && open.length === 0,
  };
}

/** Reads the sizes of the selected partitions, or of all partitions. */
export async function readDisks(
  cluster: ClusterClient,
  nodes: readonly Node[],
  selected: readonly PartitionId[] | null = null,
): Promise<Disks> {
  const disks = new Map<number, BrokerDisks>();
  await Promise.all(nodes.map(async (node) => {
    const read = ifAvailable(readBroker(cluster, node, selected));
    const found = await awaitWithTimeout(cluster.clock, BROKER_MS_MAX, read);
    if (found !== null) disks.set(node.id, found);
  }));
  return disks;
}
