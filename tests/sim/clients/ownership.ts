/**
 * Checks a consumer group: each partition has at most one owner, and its committed offset never
 * decreases.
 */
import { GROUP_SESSION_MS } from "../core/machine.ts";
import type { Simulation } from "../core/simulation.ts";

/** Despite clock drift, a session cannot expire before this fraction of its timeout has passed. */
const SAFE_SESSION_FRACTION = 0.9;

export interface Owner {
  readonly name: string;
  /** The time at which the member sent its last successful heartbeat. */
  readonly lastHeartbeatMs: number;
}

export class Ownership {
  private readonly owners = new Map<number, Owner>();
  /** The largest acknowledged commit of each partition. */
  private readonly committed = new Map<number, number>();
  /** Commits without a response. They may still take effect after later ones. */
  private readonly indeterminate = new Set<string>();

  constructor(private readonly sim: Simulation) {}

  acquire(partition: number, owner: Owner): void {
    const other = this.owners.get(partition);
    this.owners.set(partition, owner);
    if (other === undefined || other === owner) return;
    const { nowMs } = this.sim;
    // The coordinator may have expired the previous owner without its knowledge.
    if (nowMs >= other.lastHeartbeatMs + SAFE_SESSION_FRACTION * GROUP_SESSION_MS) return;
    this.sim.fail(
      `partition ${partition} was assigned to ${owner.name}, but ${other.name} still owns it ` +
        `(last heartbeat ${nowMs - other.lastHeartbeatMs} ms ago)`,
    );
  }

  release(partition: number, owner: Owner): void {
    if (this.owners.get(partition) === owner) this.owners.delete(partition);
  }

  /** Returns the largest acknowledged commit, or -1. */
  committedOffset(partition: number): number {
    return this.committed.get(partition) ?? -1;
  }

  recordCommit(partition: number, offset: number): void {
    this.committed.set(partition, Math.max(offset, this.committedOffset(partition)));
  }

  recordIndeterminateCommit(partition: number, offset: number): void {
    this.indeterminate.add(`${partition} ${offset}`);
  }

  /**
   * Checks the `offset` fetched by a new owner. `floor` is `committedOffset()` before the fetch.
   */
  check(partition: number, offset: number, floor: number): void {
    if (offset >= floor || this.indeterminate.has(`${partition} ${offset}`)) return;
    this.sim.fail(`partition ${partition} resumes at offset ${offset}, but ${floor} was committed`);
  }
}
