/** Selects the partitions that a broker reports as safe to move early, as a leader or a follower (ADR 69). */
import type { Steps } from "../../lib/async/steps.ts";
import type { ReportedPartition, SlowBroker, SlowLeader } from "../../protocol/wait_report.ts";
import type { Partition } from "../replicas/partition.ts";

/**
 * These bound the size of a report. The next one lists the remaining partitions, once these have moved. A
 * leader lists fewer than a follower, because its own link may be the slow one.
 */
const LED_PARTITIONS_MAX = 1_000;
const FOLLOWED_PARTITIONS_MAX = 10_000;

/** What this node has observed of the leaders that it follows. */
export interface FollowedLeaders {
  slowLeaders(): SlowLeader[];
  /** Returns the partitions in which a leader has recently offered to be replaced early. */
  offeredBy(leaderId: number): Iterable<Partition>;
}

export interface LocalReplicas {
  readonly nodeId: number;
  readonly partitions: () => Iterable<Partition>;
  readonly leaders: FollowedLeaders;
}

export interface Evidence {
  /** The led partitions in which writes are delayed. */
  readonly delayed: readonly Partition[];
  /** The led partitions that have recently been written. */
  readonly written: Iterable<Partition>;
  readonly slowLeaders: readonly SlowLeader[];
  /** The controller's decision. */
  readonly slowBroker: SlowBroker | null;
}

export function describePartition({ topicId, index, leaderEpoch }: Partition): ReportedPartition {
  return { topicId, index, leaderEpoch };
}

/** A leader that may be the slow one offers all that it can, because it cannot see writes wait on its inbound link. */
function* offerMoves(
  { delayed, written, slowBroker }: Evidence,
  { nodeId, partitions }: LocalReplicas,
): Steps<ReportedPartition[]> {
  const isAnotherSlow = slowBroker !== null && slowBroker.id !== nodeId;
  const isUnreachable = !isAnotherSlow && slowBroker?.hasBrokenLink === true;
  const offered = new Map<Partition, ReportedPartition>();
  const others = isUnreachable ? partitions() : written;
  for (const candidates of isAnotherSlow ? [delayed] : [delayed, others]) {
    for (const partition of candidates) {
      if (offered.size === LED_PARTITIONS_MAX) break;
      if (partition.offerMove(isUnreachable)) offered.set(partition, describePartition(partition));
      yield;
    }
  }
  return [...offered.values()];
}

function* repeatOffers(
  { slowLeaders }: Evidence,
  { leaders }: LocalReplicas,
): Steps<ReportedPartition[]> {
  const offered: ReportedPartition[] = [];
  for (const { brokerId } of slowLeaders.filter(({ isSilent }) => isSilent)) {
    for (const partition of leaders.offeredBy(brokerId)) {
      if (offered.length === FOLLOWED_PARTITIONS_MAX) break;
      if (partition.leaderId === brokerId) offered.push(describePartition(partition));
      yield;
    }
  }
  return offered;
}

export function* findMovablePartitions(
  evidence: Evidence,
  replicas: LocalReplicas,
): Steps<ReportedPartition[]> {
  return [...yield* offerMoves(evidence, replicas), ...yield* repeatOffers(evidence, replicas)];
}
