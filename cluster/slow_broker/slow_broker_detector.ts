/**
 * Decides which broker is slow, if any (ADR 69). A leader cannot do that, because it sees a slow
 * follower in the same way as its own slow link. It performs no I/O, and reads no clock.
 */
import type { SlowBroker, WaitReport } from "../../protocol/wait_report.ts";
import { isActive, type MetadataImage } from "../image/metadata_image.ts";
import { Cooldown } from "./cooldown.ts";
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

/**
 * A leader reports a wait well before it is late. If its first report is late already, it has just
 * reconnected, and the reports of the other brokers may be about to arrive.
 */
const FIRST_REPORT_GRACE_MS = 400;

interface Decision {
  readonly id: number;
  readonly brokerEpoch: number;
  readonly sinceMs: number;
  readonly probationMs: number;
  why: string;
  hasBrokenLink: boolean;
  losesLeadership: boolean;
  hasLostLeadership: boolean;
  lastLateMs: number;
  /** Since when links between other brokers have been late, or null. */
  disputedSinceMs: number | null;
}

interface PastDecision extends Pick<Decision, "brokerEpoch" | "probationMs"> {
  readonly endMs: number;
}

export interface DetectorOptions {
  /** Whether a reassignment copies to the broker at full speed, which delays its other fetches. */
  isCopyTarget(id: number): boolean;
  onDetected(id: number, why: string): void;
  onCleared(id: number, why: string): void;
}

const isLate = ({ currentMs, hasStalled }: Link): boolean =>
  currentMs >= (hasStalled ? LATE_MS : BUSY_MS_MAX);

const isFlush = ({ leader, follower }: Link): boolean => leader === follower;

export class SlowBrokerDetector {
  readonly links = new SlowLinks();
  readonly cooldown = new Cooldown();
  private decision: Decision | null = null;
  /** At most one per broker. */
  private readonly pastDecisions = new Map<number, PastDecision>();

  constructor(private readonly options: DetectorOptions) {}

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

  onLeadershipMoved(id: number, nowMs: number): void {
    this.cooldown.onHandover(id, nowMs);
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
    for (const { leader, follower, currentMs } of current) {
      if (currentMs >= DELAYED_MS) this.cooldown.onDelay(leader, follower, nowMs);
    }
    for (const { brokerId, isSilent } of report.slowLeaders) {
      if (isSilent && isActive(image, brokerId)) this.cooldown.onDelay(brokerId, sender, nowMs);
    }
    const isEstablished = this.links.reportedForMs(sender) >= FIRST_REPORT_GRACE_MS;
    if (late !== undefined && isEstablished) this.decide(late, links, image, nowMs);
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
      this.cooldown.onOverload(nowMs);
      this.clear("other brokers are slow too", nowMs);
    }
  }

  private decide(late: Link, links: readonly Link[], image: MetadataImage, nowMs: number): void {
    const id = this.findCause(late, links);
    if (id === null || id === this.decision?.id) return;
    if (!this.cooldown.allows(id, nowMs) || !this.isFault(id, late)) return;
    if (this.decision !== null) this.clear(`broker ${id} is the cause`, nowMs);
    const brokerEpoch = image.brokers.get(id)!.epoch;
    const why = describeFault(id, links.filter((link) => involves(link, id)));
    this.decision = {
      id,
      brokerEpoch,
      why,
      sinceMs: nowMs,
      lastLateMs: nowMs,
      probationMs: this.probationMs(id, brokerEpoch, nowMs),
      hasBrokenLink: false,
      losesLeadership: false,
      hasLostLeadership: false,
      disputedSinceMs: null,
    };
    this.options.onDetected(id, why);
  }

  /** Whether a late link shows a fault of this one of its ends, rather than load or a fault of its peers. */
  private isFault(id: number, late: Link): boolean {
    if (isBroken(late)) return true;
    // No other broker can observe a disk.
    if (isFlush(late)) return late.hasStalled;
    if (late.follower === id) return !this.options.isCopyTarget(id);
    return late.hasStalled && this.links.witnessesOf(id).length > 0;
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
    // Others report the waits that its pause has caused for up to a second afterward. It counts none itself.
    const isRunning = this.links.reportedForMs(id) >= LATE_MS ||
      delayed.some(({ leader }) => leader === id);
    decision.losesLeadership ||= isRunning && (hasSlowDisk || (delayed.length > 1 && isSettled));
    if (own.some((link) => link.longestMs >= LATE_MS)) decision.why = describeFault(id, own);
  }

  private clear(why: string, nowMs: number): void {
    const { id, brokerEpoch, probationMs } = this.decision!;
    this.decision = null;
    this.pastDecisions.set(id, { brokerEpoch, probationMs, endMs: nowMs });
    this.options.onCleared(id, why);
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
