/** Decides whether the restored logs let a set of tasks resume from a point with exact state (ADR 41). */
import { topicKey } from "../../../protocol/data/streams_commit.ts";
import type { RestoredLog } from "./restored_log.ts";
import type { Point, StreamsHistory } from "./streams_history.ts";

/** A transaction's last record is followed by its marker. */
const MARKER_OFFSETS = 1;

/** Tasks that must return to the same point. */
export interface TaskSet {
  readonly history: StreamsHistory;
  readonly inputs: readonly RestoredLog[];
  readonly changelogs: readonly RestoredLog[];
  readonly repartitions: readonly RestoredLog[];
  /** The partitions of all topics, by `topicKey`. */
  readonly logsByKey: ReadonlyMap<string, readonly RestoredLog[]>;
}

function shortfall(log: RestoredLog, end: number, verb: string, needed: number): string {
  const state = log.isBackedUp ? `was restored up to offset ${end}` : "was not tiered";
  return `${log.name} ${state}, but the application had ${verb} it up to offset ${needed}`;
}

export class Coverage {
  /** The changelogs that have records after the point, with their ends at the point. */
  readonly changelogsAhead = new Map<RestoredLog, number>();
  /** The repartition partitions whose unread records were all written after the point. */
  readonly drained = new Set<RestoredLog>();
  /** Why the tasks cannot resume from the point, or null if they can. */
  readonly gap: string | null;
  private readonly written = new Map<RestoredLog, number>();
  /** The partition numbers of the tasks whose metadata does not list all that they wrote. */
  private readonly unreported = new Set<number>();

  constructor(private readonly tasks: TaskSet, readonly point: Point) {
    this.gap = this.gaps().find((gap) => gap !== null) ?? null;
  }

  private *gaps(): Generator<string | null> {
    const { inputs, changelogs, repartitions } = this.tasks;
    for (const log of inputs) yield this.inputGap(log);
    this.collectWritten();
    for (const log of changelogs) yield this.changelogGap(log);
    for (const log of repartitions) yield this.repartitionGap(log);
    for (const [log, end] of this.written) yield this.outputGap(log, end);
  }

  private collectWritten(): void {
    const raise = (key: string, partition: number, end: number) => {
      const log = this.tasks.logsByKey.get(key)?.[partition];
      if (log !== undefined) this.written.set(log, Math.max(end, this.written.get(log) ?? 0));
    };
    for (const [{ partition }, { commit }] of this.point.offsets) {
      if (!commit?.outputs) this.unreported.add(partition);
      for (const [key, end] of Object.entries(commit?.changelogs ?? {})) raise(key, partition, end);
      for (const [key, ends] of Object.entries(commit?.outputs ?? {})) {
        ends.forEach((end, index) => raise(key, index, end));
      }
    }
  }

  private inputGap(log: RestoredLog): string | null {
    const offset = this.point.offsets.get(log)?.offset ?? 0;
    if (offset > log.stableEnd) return shortfall(log, log.stableEnd, "read", offset);
    const isReplayed = offset < (this.tasks.history.latest.get(log)?.offset ?? 0);
    if (!isReplayed || offset >= log.restored.startOffset) return null;
    return `${log.name} no longer has the records from offset ${offset}`;
  }

  private changelogGap(log: RestoredLog): string | null {
    const { isLatest, timeMs } = this.point;
    const end = this.written.get(log) ?? 0;
    if (end > log.intactEnd) return shortfall(log, log.intactEnd, "written", end);
    if (log.outline.recordsEnd <= end && !this.hasLostChanges(log)) return null;
    const ahead =
      `${log.name} must return to offset ${end}, because its later commits were not restored completely`;
    if (!this.written.has(log) && this.unreported.has(log.partition)) {
      return isLatest && !this.isEverListed(log) ? null : ahead;
    }
    if (end === 0 && !this.hasAllInput(log.partition)) {
      return `${ahead}, and its input cannot be read again`;
    }
    if (!log.hasHistoryAt(end, timeMs)) {
      return `${ahead}, and compaction has removed the earlier values`;
    }
    if (log.outline.recordsEnd <= end) return null;
    if (!log.hasKeys) return `${ahead}, and the restore had no encryption key to undo them`;
    this.changelogsAhead.set(log, end);
    return null;
  }

  /** Compaction may have removed restored records in favor of the lost ones. */
  private hasLostChanges(log: RestoredLog): boolean {
    if (log.isFromSnapshot) return false;
    return log.restored.lostFrom !== undefined ||
      this.tasks.history.latest.entries().some(([{ partition }, { commit }]) =>
        partition === log.partition &&
        (commit?.changelogs?.[topicKey(log.topic.id)] ?? 0) > log.endOffset
      );
  }

  /** Whether the tasks of this partition number that have no commit can build their state again. */
  private hasAllInput(partition: number): boolean {
    const { history, logsByKey, repartitions } = this.tasks;
    return history.sources.every(({ topic }) => {
      const log = logsByKey.get(topicKey(topic.id))![partition];
      if (log === undefined || history.latest.has(log) || repartitions.includes(log)) return true;
      return !history.sources.includes(log) && log.isBackedUp && log.restored.startOffset === 0;
    });
  }

  /** Whether the library's version lists changelogs, and no tool has replaced the metadata. */
  private isEverListed({ topic }: RestoredLog): boolean {
    const commits = [...this.tasks.history.latest.values()].map(({ commit }) => commit);
    return !commits.includes(null) &&
      commits.some((each) => each!.changelogs?.[topicKey(topic.id)]);
  }

  private repartitionGap(log: RestoredLog): string | null {
    const offset = this.point.offsets.get(log)?.offset ?? 0;
    const end = this.written.get(log) ?? 0;
    if (offset >= end && (this.unreported.size === 0 || this.wasIdle(log, offset))) {
      this.drained.add(log);
      return null;
    }
    if (offset < log.restored.startOffset) {
      return `${log.name} no longer has the records from offset ${offset}`;
    }
    const needed = Math.max(offset, end);
    if (needed > log.intactEnd) return shortfall(log, log.intactEnd, "written", needed);
    const isExact = this.unreported.size === 0
      ? log.endOffset <= end + MARKER_OFFSETS
      : log.isFromSnapshot && this.point.isLatest && this.changelogsAhead.size === 0;
    return isExact
      ? null
      : `the records of ${log.name} from offset ${offset} do not match any restored commit`;
  }

  /** The only evidence without a list of outputs: nothing is unread, and the last commit read no input. */
  private wasIdle(log: RestoredLog, offset: number): boolean {
    const { history, repartitions } = this.tasks;
    return this.point.isLatest && !log.isFromSnapshot && offset >= log.endOffset - MARKER_OFFSETS &&
      history.lastSources.every((source) => repartitions.includes(source));
  }

  private outputGap(log: RestoredLog, end: number): string | null {
    if (this.drained.has(log) || !log.isBackedUp) return null;
    if (end > log.stableEnd) return shortfall(log, log.stableEnd, "written", end);
    return null;
  }
}
