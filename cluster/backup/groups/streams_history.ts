/** The recent commits of a streams application, which can be undone one at a time. */
import {
  decodeStreamsCommit,
  NO_STREAM_TIME,
  type StreamsCommit,
} from "../../../protocol/data/streams_commit.ts";
import type { CommitValue } from "./commits.ts";
import type { RestoredLog } from "./restored_log.ts";

/** The older half is dropped at this number. Half covers 10 minutes of 40 tasks that commit every 100 ms. */
const COMMITS_MAX = 500_000;

export interface TaskOffset extends CommitValue {
  /** Null if the application did not write the metadata. */
  readonly commit: StreamsCommit | null;
}

/** The application's offsets at one moment, by source partition. */
export interface Point {
  readonly offsets: ReadonlyMap<RestoredLog, TaskOffset>;
  readonly isLatest: boolean;
  /** A time before the next commit, as Unix time in milliseconds. */
  readonly timeMs: number;
}

/** A batch of `__consumer_offsets`, which has all offsets of an instance's commit. */
export interface Step {
  readonly baseOffset: number;
  readonly timeMs: number;
}

interface Change {
  readonly step: Step;
  readonly source: RestoredLog;
  readonly previous: CommitValue | undefined;
}

function taskOffsetOf({ offset, metadata }: CommitValue): TaskOffset {
  return { offset, metadata, commit: decodeStreamsCommit(metadata) };
}

export class StreamsHistory {
  readonly latest = new Map<RestoredLog, TaskOffset>();
  /** The source topics that have offsets, but were not restored. */
  readonly missingTopics = new Set<string>();
  private readonly lastSteps = new Map<RestoredLog, Step>();
  /** The last deletion, reset or restore of each offset. These are never undone. */
  private readonly barriers = new Map<RestoredLog, Step>();
  private changes: Change[] = [];

  /** @param log The partition of `__consumer_offsets` that stores the group. */
  constructor(readonly log: RestoredLog) {}

  replay(step: Step, source: RestoredLog, value: CommitValue | null): void {
    const before = this.latest.get(source);
    const next = value && taskOffsetOf(value);
    if (next === null) this.latest.delete(source);
    else this.latest.set(source, next);
    this.lastSteps.set(source, step);
    if (!next?.commit || next.commit.isRestored) this.barriers.set(source, step);
    const previous = before && { offset: before.offset, metadata: before.metadata };
    // An application that starts at the end commits that offset first, and must never go below it.
    if (previous === undefined && next?.commit?.streamTime === NO_STREAM_TIME) {
      this.barriers.set(source, step);
    }
    this.changes.push({ step, source, previous });
    if (this.changes.length < COMMITS_MAX) return;
    const dropped = this.changes[COMMITS_MAX / 2].step;
    this.changes = this.changes.filter(({ step }) => step.baseOffset > dropped.baseOffset);
  }

  /** Includes the partitions whose offset was deleted. */
  get sources(): RestoredLog[] {
    return [...this.lastSteps.keys()];
  }

  /** The source partitions of the last commit. */
  get lastSources(): RestoredLog[] {
    const last = this.changes.at(-1)?.step;
    return [...this.lastSteps].flatMap(([source, step]) => step === last ? source : []);
  }

  /** Yields the known points of some sources, newest first. Each is valid until the next iteration. */
  *points(includes: (source: RestoredLog) => boolean): Generator<Point> {
    const { log } = this;
    const offsets = new Map([...this.latest].filter(([source]) => includes(source)));
    const steps = [
      ...Map.groupBy(this.changes.filter(({ source }) => includes(source)), ({ step }) => step),
    ];
    const last = steps.at(-1)?.[0] ?? { baseOffset: -1, timeMs: 0 };
    // A commit that the restore has lost or aborted may have replaced earlier ones, and later ones may depend on it.
    const { intactEnd, outline: { intactUntilMs } } = log;
    const isComplete = intactUntilMs === Infinity || log.hasHistoryAt(intactEnd, intactUntilMs);
    if (isComplete && last.baseOffset < intactEnd) {
      yield { offsets, isLatest: true, timeMs: last.timeMs };
    }
    for (let i = steps.length - 1; i >= 0; i--) {
      const [step, changes] = steps[i];
      for (const { source, previous } of changes.toReversed()) {
        if (this.barriers.get(source) === step) return;
        if (previous === undefined) offsets.delete(source);
        else offsets.set(source, taskOffsetOf(previous));
      }
      if (i > 0 && steps[i - 1][0].baseOffset >= intactEnd) continue;
      const timeMs = Math.min(step.timeMs, intactUntilMs);
      if (log.hasHistoryAt(Math.min(step.baseOffset, intactEnd), timeMs)) {
        yield { offsets, isLatest: false, timeMs };
      }
    }
  }
}
