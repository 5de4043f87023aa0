/** Returns a streams application to its last commit that the restored logs cover, or records its gap (ADR 41). */
import {
  encodeStreamsCommit,
  gapMessage,
  NO_STREAM_TIME,
  type StreamsCommit,
  topicKey,
} from "../../../protocol/data/streams_commit.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import type { Correction } from "./consumer_offsets.ts";
import type { RestoredLog, RestoredLogs } from "./restored_log.ts";
import { Coverage, type TaskSet } from "./streams_coverage.ts";
import type { StreamsHistory } from "./streams_history.ts";
import type { StreamsTopics } from "./streams_topics.ts";

const NO_PROGRESS: StreamsCommit = { streamTime: NO_STREAM_TIME, outputs: {} };

export class StreamsRollback {
  readonly corrections: Correction[] = [];
  /** They follow `corrections` in another batch, so a second restore can use those if it lacks the undo records. */
  readonly afterUndo: Correction[] = [];
  readonly warnings = new Set<string>();
  private readonly all: TaskSet;

  constructor(
    private readonly id: string,
    private readonly topics: StreamsTopics,
    private readonly history: StreamsHistory,
    logs: RestoredLogs,
  ) {
    const { changelogs, repartitions } = topics;
    // Sorted, so that the reported gap does not depend on which task committed first.
    const inputs = [...history.latest.keys()].filter((log) => !repartitions.includes(log))
      .sort((a, b) => a.partition - b.partition || a.name.localeCompare(b.name));
    const logsByKey = new Map(logs.values().map((each) => [topicKey(each[0].topic.id), each]));
    this.all = { history, inputs, changelogs, repartitions, logsByKey };
  }

  private get isStateful(): boolean {
    return this.all.changelogs.length + this.all.repartitions.length > 0;
  }

  /** No changelog is modified unless every task can resume. */
  async run(): Promise<void> {
    const found = this.taskSets().map((tasks) => ({ tasks, result: this.search(tasks) }));
    const gaps = found.map(({ result }) => result).filter((result) => typeof result === "string");
    const gap = this.gapOfApplication() ?? (this.isStateful ? gaps[0] : undefined);
    if (gap !== undefined) return this.stop(gap);
    for (const { tasks, result } of found) {
      if (typeof result !== "string") await this.resume(tasks, result);
      else {
        for (const log of tasks.inputs) this.keep(log, {});
        this.warnings.add(
          `Application ${this.id} resumes, and its output may be incomplete: ${gaps[0]}.`,
        );
      }
    }
  }

  private gapOfApplication(): string | undefined {
    const { history: { latest }, topics: { changelogs, repartitions, unproven } } = this;
    const [missing] = this.history.missingTopics;
    if (missing !== undefined && this.isStateful) {
      return `its source topic ${missing} was not restored`;
    }
    const earlier = latest.values().find(({ commit }) => commit?.gap)?.commit?.gap;
    const orphan = [...unproven, ...latest.size === 0 ? [...changelogs, ...repartitions] : []]
      .find(({ endOffset }) => endOffset > 0);
    return earlier ??
      (orphan && `${orphan.name} has records, but the commits that wrote them were not restored`);
  }

  /** Without a repartition, the tasks of each partition number are independent. */
  private taskSets(): TaskSet[] {
    const { all, all: { inputs, changelogs } } = this;
    if (all.repartitions.length > 0) return [all];
    const partitions = new Set([...inputs, ...changelogs].map(({ partition }) => partition));
    return Array.from(partitions, (index) => ({
      ...all,
      inputs: inputs.filter(({ partition }) => partition === index),
      changelogs: changelogs.filter(({ partition }) => partition === index),
    }));
  }

  /** Returns the newest point without a gap, or else the gap of the newest point. */
  private search(tasks: TaskSet): Coverage | string {
    const sources = new Set([...tasks.inputs, ...tasks.repartitions]);
    const mayGoBack = this.mayGoBack(tasks);
    let gap: string | undefined;
    for (const point of this.history.points((source) => sources.has(source))) {
      if (!point.isLatest && !mayGoBack) break;
      const coverage = new Coverage(tasks, point);
      if (coverage.gap === null) return coverage;
      gap ??= coverage.gap;
    }
    const { name, intactEnd } = this.history.log;
    return gap ?? `the commits in ${name} are incomplete from offset ${intactEnd}`;
  }

  /**
   * Only the start covers a topic that has no backup, and discarding all state is the user's decision. An
   * application that reads its own output topic would process repeated output twice.
   */
  private mayGoBack({ inputs, changelogs }: TaskSet): boolean {
    const read = new Set(this.all.inputs.map(({ topic }) => topicKey(topic.id)));
    const readsOutput = this.history.latest.values()
      .some(({ commit }) => Object.keys(commit?.outputs ?? {}).some((key) => read.has(key)));
    return !readsOutput && [...inputs, ...changelogs].every(({ isBackedUp }) => isBackedUp);
  }

  private stop(gap: string): void {
    const { latest } = this.history;
    for (const log of latest.size > 0 ? latest.keys() : [this.topics.topology]) {
      this.keep(log, { gap });
    }
    this.warnings.add(gapMessage(this.id, gap));
  }

  private keep(log: RestoredLog, fields: Pick<StreamsCommit, "gap">): void {
    const { offset = 0, commit } = this.history.latest.get(log) ?? {};
    const kept: StreamsCommit = {
      ...this.withinLogs(commit ?? NO_PROGRESS),
      ...fields,
      isRestored: true,
    };
    this.corrections.push({
      ...this.correction(log, Math.min(offset, log.endOffset), kept),
      from: offset,
    });
  }

  private async resume(
    tasks: TaskSet,
    { point, drained, changelogsAhead }: Coverage,
  ): Promise<void> {
    for (const [log, end] of changelogsAhead) await log.append(undoRecords(log, end));
    for (const log of [...tasks.inputs, ...tasks.repartitions]) {
      const at = point.offsets.get(log) ??
        { offset: log.restored.startOffset, commit: NO_PROGRESS };
      const offset = drained.has(log) ? log.endOffset : at.offset;
      const from = this.history.latest.get(log)?.offset;
      const commit = at.commit && this.withinLogs(at.commit);
      this.corrections.push({
        ...this.correction(log, offset, commit && { ...commit, isRestored: true }),
        from,
      });
      if (commit === null) continue;
      // Compaction will remove the values at the point, so the commit must include the undo records.
      const ends = [...changelogsAhead.keys()].filter(({ partition }) =>
        partition === log.partition
      )
        .map(({ topic, endOffset }) => [topicKey(topic.id), endOffset] as const)
        .filter(([key]) => commit.changelogs?.[key] !== undefined);
      if (ends.length === 0) continue;
      const changelogs = { ...commit.changelogs, ...Object.fromEntries(ends) };
      this.afterUndo.push(
        this.correction(log, offset, { ...commit, changelogs, isRestored: undefined }),
      );
    }
    if (point.isLatest && changelogsAhead.size === 0) return;
    this.warnings.add(
      `Application ${this.id} returns to an earlier commit, with the state that it had then. Its ` +
        "output topics may have later results, which it writes again if their input was restored.",
    );
  }

  /** Tasks carry these offsets forward, so they must not refer to records that were not restored. */
  private withinLogs(commit: StreamsCommit): StreamsCommit {
    if (!commit.outputs) return commit;
    const outputs = Object.entries(commit.outputs).map(([key, ends]) => [
      key,
      ends.map((end, i) => Math.min(end, this.all.logsByKey.get(key)?.[i]?.stableEnd ?? 0)),
    ]);
    return { ...commit, outputs: Object.fromEntries(outputs) };
  }

  private correction(
    { topic, partition }: RestoredLog,
    offset: number,
    commit: StreamsCommit | null,
  ): Correction {
    const metadata = commit === null ? "" : encodeStreamsCommit(commit);
    return { key: { group: this.id, topic: topic.name, partition }, offset, metadata };
  }
}

/** Returns the records that give each key its value at `endOffset` again. The store's copy cannot be truncated. */
function undoRecords(changelog: RestoredLog, endOffset: number): RecordInput[] {
  const undo = new Map<string, RecordInput>();
  for (const { key, timestamp } of changelog.committedRecords(endOffset)) {
    if (key !== null) undo.set(key.toBase64(), { key: key.slice(), value: null, timestamp });
  }
  for (const { key, value, timestamp, offset } of changelog.committedRecords()) {
    if (offset >= endOffset) break;
    if (key === null || !undo.has(key.toBase64())) continue;
    undo.set(key.toBase64(), { key: key.slice(), value: value?.slice() ?? null, timestamp });
  }
  return [...undo.values()];
}
