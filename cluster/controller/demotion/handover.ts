/**
 * Moves leadership away from a broker that is running, but slow or unreachable (ADR 69). Only the partitions
 * that the broker itself lists as movable are considered.
 */
import type { MetadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { isActive, type MetadataImage } from "../../image/metadata_image.ts";
import { changePartition } from "../../partition_change.ts";
import { canSpare } from "../../slow_broker/rules.ts";
import type { SlowBrokerDetector } from "../../slow_broker/slow_broker_detector.ts";
import { isBroken, type Link, type SlowLinks } from "../../slow_broker/slow_links.ts";
import { canCommit, type Candidate, type Claim, type EarlyAction } from "./early_action.ts";

/**
 * A broker that was recently unreachable takes over only once the leader has been unreachable for this
 * long. Otherwise a flapping link would keep moving leaders.
 */
const FLAPPING_WAIT_MS = 10_000;

/** Whether several brokers are unreachable for this follower alone, which shows that the fault is its own. */
function isOwnFault(follower: number, broken: readonly Link[]): boolean {
  const byLeader = Map.groupBy(broken, ({ leader }) => leader);
  const unconfirmed = [...byLeader.values()].filter((links) =>
    links.every((link) => link.follower === follower)
  );
  return unconfirmed.length > 1;
}

export class Handover implements EarlyAction {
  /** @param cutOff The followers that have been unable to reach the leader for long enough. */
  private constructor(
    readonly brokerId: number,
    private readonly links: SlowLinks,
    private readonly cutOff: readonly number[],
    private readonly isTooSlow: boolean,
  ) {}

  /**
   * Returns the handovers of the slow broker, and of every leader that a follower cannot reach. An
   * unreachable leader is replaced even if the detector has not named it, because it would soon be alone
   * in its ISRs, without any successor.
   */
  static plan(detector: SlowBrokerDetector, image: MetadataImage): Handover[] {
    const { slowBrokerId, losesLeadership, links } = detector;
    const allBroken = links.list((id) => isActive(image, id)).filter(isBroken);
    // Packet loss also breaks a broker's connections, so one that is too slow to lead is no witness.
    const unfitId = losesLeadership ? slowBrokerId : null;
    const broken = allBroken.filter(({ follower, currentMs }) =>
      currentMs > 0 && follower !== unfitId && !isOwnFault(follower, allBroken)
    );
    const leaders = new Set(broken.map(({ leader }) => leader));
    if (unfitId !== null) leaders.add(unfitId);
    return Array.from(leaders, (leader) => {
      const cutOff = broken.filter((link) => link.leader === leader).map((link) => link.follower);
      return new Handover(leader, links, cutOff, leader === unfitId);
    });
  }

  claims(): Claim[] {
    const { brokerId: sender, links } = this;
    return [{ sender, partitions: links.reportOf(sender)?.movablePartitions ?? [] }];
  }

  /** Returns the record that elects a successor, or null if that would not help. */
  change({ partition, context }: Candidate, image: MetadataImage): MetadataRecord | null {
    const { brokerId: leader, links } = this;
    // The leader holds back acknowledgments only while its ISR can commit.
    if (partition.leader !== leader || !canCommit(partition.isr, partition, context)) return null;
    const followers = partition.isr.filter((id) => id !== leader);
    const rackOf = (id: number) => image.brokers.get(id)?.rack ?? null;
    const canBeSpared = (isr: readonly number[]) =>
      canSpare({ ...partition, isr }, leader, context.minIsr, rackOf);
    // A slow leader is replaced only if the running replicas suffice without it, because it would otherwise
    // delay the writes as a follower too. Replicas outside the ISR count: they catch up sooner from a
    // healthy leader.
    const isSlow = this.isTooSlow &&
      canBeSpared(partition.replicas.filter(context.isAcceptableLeader));
    const isUnreachable = followers.every((id) => this.cutOff.includes(id));
    if (!isSlow && !isUnreachable) return null;
    const isSettled = isSlow ||
      followers.every((id) => links.brokenForMs(id, leader) >= FLAPPING_WAIT_MS);
    const candidates = followers.filter((id) =>
      context.isAcceptableLeader(id) && followers.every((each) => links.canReach(each, id)) &&
      (isSettled || !links.wasRecentlyUnreachable(id))
    );
    const reachable = candidates.filter((id) => links.canReach(leader, id));
    // A former leader that cannot fetch either would hold back the high watermark.
    const leavesIsr = reachable.length === 0 && isUnreachable && canBeSpared(partition.isr);
    const successors = leavesIsr ? candidates : reachable;
    if (successors.length === 0) return null;
    const isAcceptableLeader = (id: number) => successors.includes(id);
    const isr = leavesIsr ? followers : partition.isr;
    return changePartition(partition, { isr }, { ...context, isAcceptableLeader });
  }
}
