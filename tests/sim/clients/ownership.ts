/** Who owns which partition in a consumer group, and how far they were read: one at a time, and never back. */
import type { World } from "../core/simulation.ts";

/** `group.consumer.session.timeout.ms` */
export const SESSION_MS = 1000;

/** Clocks go wrong: this share of a session is over for nobody too early. */
const CERTAIN_SHARE = 0.9;

export interface Owner {
  readonly name: string;
  /** When it sent the last heartbeat that was answered. */
  readonly heardMs: number;
}

export class Ownership {
  private readonly owners = new Map<number, Owner>();
  /** The largest offset of each partition whose commit was acknowledged. */
  private readonly committed = new Map<number, number>();
  /** Offsets whose commit was not answered: it may still come to pass, after others. */
  private readonly unanswered = new Set<string>();

  constructor(private readonly world: World) {}

  take(partition: number, owner: Owner): void {
    const other = this.owners.get(partition);
    this.owners.set(partition, owner);
    if (other === undefined || other === owner) return;
    const { nowMs } = this.world;
    // Who was not heard for so long is taken for dead, whatever it thinks.
    if (nowMs >= other.heardMs + CERTAIN_SHARE * SESSION_MS) return;
    this.world.fail(
      `partition ${partition} is given to ${owner.name}, and ${other.name} has it, heard ` +
        `${nowMs - other.heardMs} ms ago`,
    );
  }

  release(partition: number, owner: Owner): void {
    if (this.owners.get(partition) === owner) this.owners.delete(partition);
  }

  /** How far the partition is certainly read. */
  floorOf(partition: number): number {
    return this.committed.get(partition) ?? -1;
  }

  noteCommitted(partition: number, offset: number): void {
    this.committed.set(partition, Math.max(offset, this.floorOf(partition)));
  }

  noteUnanswered(partition: number, offset: number): void {
    this.unanswered.add(`${partition} ${offset}`);
  }

  /** A new owner was told to go on at `offset`, having asked when the partition was read up to `floor`. */
  check(partition: number, offset: number, floor: number): void {
    if (offset >= floor || this.unanswered.has(`${partition} ${offset}`)) return;
    this.world.fail(`partition ${partition} was read up to ${floor}, and goes on at ${offset}`);
  }
}
