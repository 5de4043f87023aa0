/**
 * Keeps one move of leaderships from causing the next (ADR 69). Taking over partitions makes a broker late,
 * and so does the traffic that comes with them. Neither is evidence of a fault.
 */

/** The time that the brokers get to apply one change of leader. It allows for a small fraction of a core. */
const SETTLING_MS_PER_CHANGE = 50;
const SETTLING_MS_MAX = 60_000;

/**
 * A failover has had no ill effect if the other brokers have delayed nothing for this long. With a much longer
 * time, the occasional delays of a busy machine would keep the controller from acting on the next fault.
 */
const CALM_MS = 10_000;

/** Delays that continue for this long after a failover count as a new fault. */
const AFTERMATH_MS_MAX = 300_000;

/**
 * A slow broker's leaderships return no sooner than this. A slow outbound link shows only while the broker
 * leads, so an early return would be a trial that costs two more moves.
 */
export const RETURN_DELAY_MS = 60_000;

/** The time after an early move or a fence, until the other brokers are calm. */
interface Aftermath {
  /** The brokers whose faults were known before the move, and so cannot be its effect. */
  readonly faultyIds: Set<number>;
  movedMs: number;
  delayedMs: number;
}

export class Cooldown {
  private settledMs = -Infinity;
  private aftermath: Aftermath | null = null;
  /** At most one per broker. */
  private readonly handoverMs = new Map<number, number>();

  /** Whether the controller may act against a broker before a timeout of Kafka's does. */
  allows(brokerId: number, nowMs: number): boolean {
    return this.aftermathAt(nowMs)?.faultyIds.has(brokerId) ?? nowMs >= this.settledMs;
  }

  /** Whether a periodic election may return leaderships to a broker. */
  allowsReturn(brokerId: number, nowMs: number): boolean {
    return nowMs - (this.handoverMs.get(brokerId) ?? -Infinity) >= RETURN_DELAY_MS;
  }

  /** Records that a slow or unreachable broker has lost leaderships. */
  onHandover(brokerId: number, nowMs: number): void {
    this.handoverMs.set(brokerId, nowMs);
  }

  /** Records the new leader of each partition whose leader has changed, whatever the cause. */
  onLeadersChanged(leaderIds: readonly number[], nowMs: number): void {
    // A broker that takes over partitions has recovered, and its delays may now be an effect too.
    for (const id of leaderIds) this.aftermath?.faultyIds.delete(id);
    const settledMs = Math.max(this.settledMs, nowMs) + leaderIds.length * SETTLING_MS_PER_CHANGE;
    this.settledMs = Math.min(settledMs, nowMs + SETTLING_MS_MAX);
  }

  /** `faultyIds` has the broker that has lost partitions, and any other that has failed at the same time. */
  onFailover(faultyIds: readonly number[], nowMs: number): void {
    const known = this.aftermathAt(nowMs)?.faultyIds ?? new Set(faultyIds);
    this.aftermath = { faultyIds: known, movedMs: nowMs, delayedMs: nowMs };
  }

  /** Records a current delay between two brokers. */
  onDelay(leader: number, follower: number, nowMs: number): void {
    const aftermath = this.aftermathAt(nowMs);
    if (aftermath === null) return;
    const { faultyIds } = aftermath;
    if (!faultyIds.has(leader) && !faultyIds.has(follower)) aftermath.delayedMs = nowMs;
  }

  /** Allows nothing for the longest settling time, because the whole cluster is slow. */
  onOverload(nowMs: number): void {
    this.aftermath = null;
    this.settledMs = nowMs + SETTLING_MS_MAX;
  }

  private aftermathAt(nowMs: number): Aftermath | null {
    const { aftermath } = this;
    if (aftermath === null) return null;
    const endMs = Math.min(aftermath.delayedMs + CALM_MS, aftermath.movedMs + AFTERMATH_MS_MAX);
    return nowMs < endMs ? aftermath : null;
  }
}
