/**
 * Checks a group's history against the guarantees of consumer groups:
 *
 * - Every record is consumed.
 * - No record is consumed twice, unless it was after its partition's committed offset when the
 *   owner was killed or the broker stopped.
 * - A partition has one owner at a time, and only the owner consumes from it and commits its
 *   offsets.
 * - An acknowledged commit is never lost.
 *
 * A member that was evicted while the broker was unreachable finds out only when it reconnects.
 * Until then it may consume the records that it has already fetched, but must not commit them.
 */
import type { Offsets } from "./events.ts";
import { type GroupEvent, type History, type Phase, sortedByTime } from "./history.ts";

/**
 * The violations of each guarantee, with partition and offset. A list is empty if the guarantee
 * held.
 */
export interface Violations {
  readonly missed: string[];
  readonly duplicates: string[];
  readonly owners: string[];
  readonly commits: string[];
  /** The number of permitted redeliveries, by the phase that caused them. */
  readonly redeliveries: number[];
}

/** The states of a record. */
const CONSUMED = 1;
const REDELIVERABLE = 2;

interface PartitionState {
  owner: number | null;
  /** Whether the owner was killed and the partition has not been reassigned yet. */
  isOrphan: boolean;
  /** The phase whose fault permits redeliveries. */
  faultPhase: number;
  /** The highest offset known to be committed. */
  committed: number;
  /** Indexed by offset. */
  readonly records: (typeof CONSUMED | typeof REDELIVERABLE)[];
  readonly ids: number[];
}

export function checkHistory(history: History): Violations {
  const checker = new HistoryChecker(history);
  for (const event of sortedByTime(history.events)) checker.apply(event);
  return checker.close();
}

class HistoryChecker {
  private readonly states: PartitionState[];
  private readonly violations: Violations;
  private phase = 0;

  constructor(private readonly history: History) {
    this.states = Array.from({ length: history.partitions }, () => ({
      owner: null,
      isOrphan: false,
      faultPhase: 0,
      committed: 0,
      records: [],
      ids: [],
    }));
    const redeliveries = history.phases.map(() => 0);
    this.violations = { missed: [], duplicates: [], owners: [], commits: [], redeliveries };
  }

  apply(event: GroupEvent): void {
    const { phases } = this.history;
    while (this.phase < phases.length - 1 && event.at >= phases[this.phase].to) this.phase++;
    switch (event.type) {
      case "assigned":
        for (const partition of event.partitions) this.assign(partition, event.member);
        break;
      case "revoked":
      case "lost":
        for (const partition of event.partitions) this.release(partition, event.member);
        break;
      case "ended":
        this.end(event.member, event.isKilled);
        break;
      case "record":
        this.consume(event.partition, event.offset, event.id, event.member);
        break;
      case "committed":
        this.commit(event.offsets, event.member);
        break;
      case "fetched":
        this.compareCommits(event.offsets);
    }
  }

  private get current(): Phase {
    return this.history.phases[this.phase];
  }

  private assign(partition: number, member: number): void {
    const state = this.states[partition];
    if (state.owner !== null && this.current.fault !== "broker") {
      this.violations.owners.push(
        `partition ${partition} is assigned to member ${member} at offset ${state.records.length} ` +
          `while member ${state.owner} owns it (${this.current.name})`,
      );
    }
    if (state.isOrphan || this.current.fault === "broker") {
      state.faultPhase = this.phase;
      for (let offset = state.committed; offset < state.records.length; offset++) {
        if (state.records[offset] === CONSUMED) state.records[offset] = REDELIVERABLE;
      }
    }
    state.owner = member;
    state.isOrphan = false;
  }

  private release(partition: number, member: number): void {
    if (this.states[partition].owner === member) this.states[partition].owner = null;
  }

  private end(member: number, isKilled: boolean): void {
    for (const state of this.states) {
      if (state.owner !== member) continue;
      state.owner = null;
      state.isOrphan = isKilled;
    }
  }

  private consume(partition: number, offset: number, id: number, member: number): void {
    const state = this.states[partition];
    const where = `partition ${partition} offset ${offset}`;
    const recordState = state.records[offset];
    if (recordState !== undefined && state.ids[offset] !== id) {
      this.violations.missed.push(`${where} was record ${state.ids[offset]} and is record ${id}`);
    }
    if (recordState === CONSUMED && state.owner === member) {
      this.violations.duplicates.push(
        `${where} was redelivered to member ${member} with committed offset ` +
          `${state.committed} (${this.current.name})`,
      );
    } else if (recordState !== undefined) this.violations.redeliveries[state.faultPhase]++;
    if (state.owner !== member && this.current.fault !== "broker") {
      this.violations.owners.push(
        `member ${member} consumes ${where}, whose owner is ${state.owner} (${this.current.name})`,
      );
    }
    state.ids[offset] = id;
    if (state.owner === member) state.records[offset] = CONSUMED;
    else state.records[offset] ??= REDELIVERABLE; // The owner will still consume it.
  }

  private commit(offsets: Offsets, member: number): void {
    for (const [partition, offset] of offsets) {
      const state = this.states[partition];
      state.committed = Math.max(state.committed, offset);
      if (state.owner === member) continue;
      this.violations.owners.push(
        `member ${member} commits partition ${partition} offset ${offset}, ` +
          `whose owner is ${state.owner} (${this.current.name})`,
      );
    }
  }

  /** The response must include every commit that was acknowledged before the request. */
  private compareCommits(offsets: Offsets): void {
    for (const [partition, state] of this.states.entries()) {
      const found = offsets.get(partition) ?? 0;
      if (found < state.committed) {
        this.violations.commits.push(
          `partition ${partition} has committed offset ${found} instead of ` +
            `${state.committed} (${this.current.name})`,
        );
      }
      state.committed = Math.max(state.committed, found);
    }
  }

  close(): Violations {
    const { endOffsets, records } = this.history;
    const { missed } = this.violations;
    const ids = new Set<number>();
    let logRecords = 0;
    for (const [partition, state] of this.states.entries()) {
      const end = endOffsets.get(partition) ?? 0;
      logRecords += end;
      for (let offset = 0; offset < end; offset++) {
        if (state.records[offset] === undefined) {
          missed.push(`partition ${partition} offset ${offset}`);
        } else ids.add(state.ids[offset]);
      }
    }
    if (logRecords !== records) {
      missed.push(`the log has ${logRecords} records instead of ${records}`);
    } else if (ids.size !== records) {
      missed.push(`${records - ids.size} of ${records} IDs are missing`);
    }
    return this.violations;
  }
}
