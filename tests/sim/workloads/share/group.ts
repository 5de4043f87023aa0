/** The share group of one history: its configs, and the state that its members have in common. */
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import type { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import { internalsOf } from "../../core/internals.ts";
import type { Ledger } from "./ledger.ts";

export const GROUP_ID = "workers";

/** `share.record.lock.duration.ms`, at its minimum. */
export const LOCK_MS = 1000;

export const DEAD_LETTERS: TopicPartition = { topic: "dlq.workers", partition: 0 };

/** A partition that the group consumes. */
export interface Source extends TopicPartition {
  readonly topicId: string;
}

export interface Group {
  readonly cluster: SimulatedCluster;
  readonly ledger: Ledger;
  readonly sources: readonly Source[];
  /** The sources that have been assigned to any member, and so have a stored state. */
  readonly initialized: Set<Source>;
  readonly hasDeadLetters: boolean;
  /** Set after the last fault. The members then accept every record without delay. */
  isDraining: boolean;
}

/** Returns null unless the node acts as the leader. A ShareFetch response has no leader epoch. */
export function leaderEpochOn({ cluster }: Group, node: number, source: Source): number | null {
  const { broker } = cluster.machines.find(({ id }) => id === node)!;
  const replica = broker && internalsOf(broker).replicas.find(source.topic, source.partition);
  return replica?.isLeader ? replica.leaderEpoch : null;
}
