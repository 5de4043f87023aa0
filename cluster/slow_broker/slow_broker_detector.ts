/**
 * Decides which broker is slow, if any (ADR 69). A leader cannot do that, because it sees a slow
 * follower in the same way as its own slow link. It performs no I/O, and reads no clock.
 */
import type { SlowBroker, WaitReport } from "../../protocol/wait_report.ts";
import { isActive, type MetadataImage } from "../image/metadata_image.ts";
import { DELAYED_MS, LATE_MS } from "./rules.ts";
import { explains, involves, isBroken, type Link, reporterOf, SlowLinks } from "./slow_links.ts";

/** A link that progresses steadily is merely busy, until its waits reach this. */
const BUSY_MS_MAX = 3_000;

/** A slow broker returns after this time without a late write. It doubles with each relapse. */
const PROBATION_MS_MIN = 10_000;
const PROBATION_MS_MAX = 300_000;

/** A broker that is slow again within this time of its return has relapsed. */
const RELAPSE_MEMORY_MS = 300_000;

/**
 * The decision is withdrawn if other brokers are late for this long. One late write cannot cause that,
 * because it stays in the reports for only half of this time.
 */
const DISPUTE_MS_MAX = 10_000;

/** No broker is named for this long after a withdrawal. */
const WITHDRAWAL_BACKOFF_MS = 60_000;

/**
 * A leader is named on its own report at most this often. It may merely be overloaded, and its successor
 * would then look just as slow.
 */
const SELF_REPORT_INTERVAL_MS = 300_000;

interface Decision {
  readonly id: number;
  readonly brokerEpoch: number;
  readonly sinceMs: number;
  readonly probationMs: number;
  why: string;
  hasBrokenLink: boolean;
  losesLeadership: boolean;
  hasLostLeadership: boolean;
  /** Whether only the broker itself has reported a delay. */
  isSelfReported: boolean;
  lastLateMs: number;
  /** Since when links between other brokers have been late, or null. */
  disputedSinceMs: number | null;
}

interface PastDecision extends Pick<Decision, "brokerEpoch" | "probationMs"> {
  readonly endMs: number;
}

export interface DetectorEvents {
  onDetected(id: number, why: string): void;
  onCleared(id: number, why: string): void;
}

const isLate = ({ currentMs, hasStalled }: Link): boolean =>
  currentMs >= (hasStalled ? LATE_MS : BUSY_MS_MAX);

/** Whether another broker has seen more than the short delays that a busy leader also causes. */
const confirms = (link: Link, id: number): boolean =>
  reporterOf(link) !== id && (link.hasStalled || link.longestMs >= LATE_MS);

const isFlush = ({ leader, follower }: Link): boolean => leader === follower;

export class SlowBrokerDetector {
  readonly links = new SlowLinks();
  private decision: Decision | null = null;
  /** At most one per broker. */
  private readonly pastDecisions = new Map<number, PastDecision>();
  private backoffEndMs = -Infinity;
  private selfReportedMs = -Infinity;
  /** The broker that was last named on its own report, or null if another has since reported itself. */
  private onlySelfReporter: number | null = null;

  constructor(private readonly events: DetectorEvents) {}

  /** Whether `check` has nothing to do until the next report. */
  get isIdle(): boolean {
    return this.decision === null && this.links.isEmpty;
  }

  get slowBrokerId(): number | null {
    return this.decision?.id ?? null;
  }

  /** Whether the slow broker must not lead, rather than merely not follow. */
  get losesLeadership(): boolean {
    return this.decision?.losesLeadership ?? false;
  }

  onLeadershipMoved(id: number): void {
    if (this.decision?.id === id) this.decision.hasLostLeadership = true;
  }

  describe(nowMs: number): Omit<SlowBroker, "isDemoted"> | null {
    if (this.decision === null) return null;
    const { id, why, hasBrokenLink, hasLostLeadership, sinceMs } = this.decision;
    return { id, why, hasBrokenLink, hasLostLeadership, durationMs: Math.round(nowMs - sinceMs) };
  }

  report(sender: number, report: WaitReport, image: MetadataImage, nowMs: number): void {
    this.links.expire(nowMs);
    this.links.add(sender, report, nowMs);
    const links = this.links.list((id) => isActive(image, id));
    // Older reports can only confirm or dispute a decision, because their waits may have ended.
    const current = links.filter((link) => reporterOf(link) === sender);
    const late = current.filter(isLate).sort((a, b) => b.currentMs - a.currentMs).at(0);
    const mayDecide = nowMs >= this.backoffEndMs && this.links.isEstablished(sender);
    if (late !== undefined && mayDecide) this.decide(late, links, image, nowMs);
    if (this.decision !== null) this.update(this.decision, current, links, nowMs);
    this.check(image, nowMs);
  }

  /** Ends a decision that no longer applies. Must be called periodically unless `isIdle`. */
  check(image: MetadataImage, nowMs: number): void {
    this.links.expire(nowMs);
    const { decision } = this;
    if (decision === null) return;
    const { id, brokerEpoch, lastLateMs, probationMs } = decision;
    const isDisputed = this.links.list((each) => isActive(image, each))
      .some((link) => !involves(link, id) && link.longestMs >= LATE_MS);
    decision.disputedSinceMs = isDisputed ? decision.disputedSinceMs ?? nowMs : null;
    if (image.brokers.get(id)?.epoch !== brokerEpoch) this.clear("it has restarted", nowMs);
    else if (nowMs - lastLateMs >= probationMs) this.clear("it no longer delays writes", nowMs);
    else if (nowMs - (decision.disputedSinceMs ?? nowMs) >= DISPUTE_MS_MAX) {
      this.backoffEndMs = nowMs + WITHDRAWAL_BACKOFF_MS;
      this.clear("other brokers are slow too", nowMs);
    }
  }

  private decide(late: Link, links: readonly Link[], image: MetadataImage, nowMs: number): void {
    const id = this.findCause(late, links);
    if (id === null || id === this.decision?.id) return;
    const own = links.filter((link) => involves(link, id));
    const isBusyLeader = late.leader === id && !late.hasStalled;
    const isSelfReported = !own.some((link) => isBroken(link) || confirms(link, id));
    if (isBusyLeader || (isSelfReported && !this.admitSelfReport(id, nowMs))) return;
    if (this.decision !== null) this.clear(`broker ${id} is the cause`, nowMs);
    const brokerEpoch = image.brokers.get(id)!.epoch;
    const why = describeFault(id, own);
    this.decision = {
      id,
      brokerEpoch,
      why,
      isSelfReported,
      sinceMs: nowMs,
      lastLateMs: nowMs,
      probationMs: this.probationMs(id, brokerEpoch, nowMs),
      hasBrokenLink: false,
      losesLeadership: false,
      hasLostLeadership: false,
      disputedSinceMs: null,
    };
    this.events.onDetected(id, why);
  }

  /**
   * Returns whether a broker may be named on its own report. The same broker may be named again early if
   * its successor has reported no delay, because the load was then not the cause.
   */
  private admitSelfReport(id: number, nowMs: number): boolean {
    const isDue = nowMs - this.selfReportedMs >= SELF_REPORT_INTERVAL_MS;
    const isAdmitted = isDue || id === this.onlySelfReporter;
    this.onlySelfReporter = isAdmitted ? id : null;
    if (isAdmitted) this.selfReportedMs = nowMs;
    return isAdmitted;
  }

  /** Returns the end of a late link that explains all other delays, or null. */
  private findCause(late: Link, links: readonly Link[]): number | null {
    const { leader, follower } = late;
    const causes = [follower, leader].filter((id) => explains(id, late, links));
    if (causes.length < 2) return causes.at(0) ?? null;
    const countOf = (id: number) => links.filter((link) => involves(link, id)).length;
    if (countOf(leader) !== countOf(follower)) {
      return countOf(leader) > countOf(follower) ? leader : follower;
    }
    // Either end may be at fault, and removing the follower helps in both cases.
    return this.decision?.id === leader ? leader : follower;
  }

  private probationMs(id: number, brokerEpoch: number, nowMs: number): number {
    const past = this.pastDecisions.get(id);
    const isRelapse = past?.brokerEpoch === brokerEpoch && nowMs - past.endMs < RELAPSE_MEMORY_MS;
    return isRelapse ? Math.min(2 * past.probationMs, PROBATION_MS_MAX) : PROBATION_MS_MIN;
  }

  /** Applies the `current` links of a new report to the decision. */
  private update(
    decision: Decision,
    current: readonly Link[],
    links: readonly Link[],
    nowMs: number,
  ): void {
    const { id } = decision;
    const own = links.filter((link) => involves(link, id));
    decision.hasBrokenLink = own.some(isBroken);
    // If all brokers have short delays, those of this one do not extend its probation.
    const lateMs = own.length === links.length ? DELAYED_MS : LATE_MS;
    if (!current.some((link) => involves(link, id) && link.currentMs >= lateMs)) return;
    decision.lastLateMs = nowMs;
    const delayed = own.filter((link) => !isBroken(link));
    const hasSlowDisk = delayed.some((link) => isFlush(link) && link.longestMs >= LATE_MS);
    // Delays between just two brokers do not show which is at fault, so wait for evidence from a third.
    const isSettled = peersOf(id, delayed).length > 1 || nowMs - decision.sinceMs >= LATE_MS;
    decision.losesLeadership ||= hasSlowDisk || (delayed.length > 1 && isSettled);
    if (own.some((link) => link.longestMs >= LATE_MS)) decision.why = describeFault(id, own);
    if (decision.isSelfReported && own.some((link) => confirms(link, id))) {
      decision.isSelfReported = false;
      this.selfReportedMs = -Infinity;
    }
  }

  private clear(why: string, nowMs: number): void {
    const { id, brokerEpoch, probationMs } = this.decision!;
    this.decision = null;
    this.pastDecisions.set(id, { brokerEpoch, probationMs, endMs: nowMs });
    this.events.onCleared(id, why);
  }
}

/** Returns the other ends of a broker's links, in ascending order. */
function peersOf(id: number, links: readonly Link[]): number[] {
  const ends = new Set(links.flatMap(({ leader, follower }) => [leader, follower]));
  return [...ends].filter((each) => each !== id).sort((a, b) => a - b);
}

/** `links` are the delayed links of the broker. */
function describeFault(id: number, links: readonly Link[]): string {
  const namesOf = (some: readonly Link[]) => {
    const ids = peersOf(id, some);
    return `${ids.length > 1 ? "brokers" : "broker"} ${ids.join(", ")}`;
  };
  const broken = links.filter(isBroken);
  if (broken.length > 0) return `connections between it and ${namesOf(broken)} fail`;
  const flush = links.find((link) => isFlush(link) && link.longestMs >= LATE_MS);
  if (flush !== undefined) return `its disk has delayed writes by up to ${flush.longestMs} ms`;
  const replication = links.filter((link) => !isFlush(link));
  const longestMs = Math.max(...replication.map((link) => link.longestMs));
  return `replication between it and ${namesOf(replication)} has taken up to ${longestMs} ms`;
}
