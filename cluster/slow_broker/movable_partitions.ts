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
  /** Whether the partition's leader has recently offered to be replaced early. */
  isMoveOffered(partition: Partition): boolean;
}

export interface LocalReplicas {
  readonly nodeId: number;
  readonly partitions: () => Iterable<Partition>;
  readonly leaders: FollowedLeaders;
}

export interface Evidence {
  /** The led partitions in which writes are delayed. */
  readonly delayed: readonly Partition[];
  readonly slowLeaders: readonly SlowLeader[];
  /** The controller's decision. */
  readonly slowBroker: SlowBroker | null;
}

export function describePartition({ topicId, index, leaderEpoch }: Partition): ReportedPartition {
  return { topicId, index, leaderEpoch };
}

/** A leader that may be the slow one offers all that it can, because it cannot see writes wait on its inbound link. */
function* offerMoves(
  { delayed, slowBroker }: Evidence,
  { nodeId, partitions }: LocalReplicas,
): Steps<ReportedPartition[]> {
  const isAnotherSlow = slowBroker !== null && slowBroker.id !== nodeId;
  const isUnreachable = !isAnotherSlow && slowBroker?.hasBrokenLink === true;
  const offered = new Map<Partition, ReportedPartition>();
  for (const candidates of isAnotherSlow ? [delayed] : [delayed, partitions()]) {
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
  { partitions, leaders }: LocalReplicas,
): Steps<ReportedPartition[]> {
  const silentIds = slowLeaders.filter(({ isSilent }) => isSilent).map(({ brokerId }) => brokerId);
  if (silentIds.length === 0) return [];
  const offered: ReportedPartition[] = [];
  for (const partition of partitions()) {
    if (offered.length === FOLLOWED_PARTITIONS_MAX) break;
    const isOffered = silentIds.includes(partition.leaderId) && leaders.isMoveOffered(partition);
    if (isOffered) offered.push(describePartition(partition));
    yield;
  }
  return offered;
}

export function* findMovablePartitions(
  evidence: Evidence,
  replicas: LocalReplicas,
): Steps<ReportedPartition[]> {
  return [...yield* offerMoves(evidence, replicas), ...yield* repeatOffers(evidence, replicas)];
}
