/**
 * The tasks that are assigned to an instance. A task is restored in the background and then started. A suspension
 * discards everything that is not committed, but keeps the task's state open, so that only the tail is restored.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import { describeLoss } from "../../../client/consumer/lost_position.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { TaskStatus } from "../api.d.ts";
import type { TaskLayout } from "../cluster/layout.ts";
import type { Assignment } from "../cluster/membership.ts";
import type { TaskState } from "../model/stores.ts";
import { memoryTaskState } from "../state/memory_storage.ts";
import type { Context } from "./context.ts";
import { Restorer } from "./restore.ts";
import { RunningTask, type StartPoint, type TaskEnvironment } from "./running_task.ts";
import { fetchCommitted, initialOffset } from "./start_point.ts";

interface Slot {
  readonly layout: TaskLayout;
  readonly state: TaskState;
  /** Null while the task is suspended. */
  opening: AbortController | null;
  /** Set between the restore and the start. */
  start: StartPoint | null;
  running: RunningTask | null;
  /** By topic. A failed commit must not move the offsets that `startAt: "latest"` was resolved to. */
  readonly latestOffsets: Map<string, number>;
}

export class Tasks {
  running: readonly RunningTask[] = [];
  /** The IDs of the sub-topologies that have a task here which is not running yet. */
  restoring: ReadonlySet<string> = new Set();
  private readonly slots = new Map<string, Slot>();
  private readonly restorer: Restorer;
  private readonly context: Context;

  /** `onRestored` receives each task's start point before the task runs. */
  constructor(
    private readonly cluster: ClusterClient,
    private readonly environment: TaskEnvironment,
    private readonly onRestored: (id: string, start: StartPoint) => void,
  ) {
    this.context = environment.context;
    this.restorer = new Restorer(cluster, this.context);
  }

  get restored(): number {
    return this.restorer.restored;
  }

  get areRunning(): boolean {
    return this.running.length === this.slots.size;
  }

  /** Returns undefined unless the task is running. */
  stateOf(id: string): TaskState | undefined {
    const slot = this.slots.get(id);
    return slot?.running ? slot.state : undefined;
  }

  statuses(): TaskStatus[] {
    return Array.from(this.slots.values(), ({ layout, running }) => ({
      topics: layout.sources.map(({ topic }) => topic),
      partition: layout.partition,
      state: running === null ? "restoring" : "running",
      lag: running?.lag ?? null,
      streamTime: running?.streamTime ?? -1,
      heldBackBy: running?.order?.heldBackBy ?? null,
    }));
  }

  /** No task may have uncommitted work. Opening hundreds of databases takes seconds, so the signal can end that. */
  async assign(
    { tasks, retained }: Pick<Assignment, "tasks" | "retained">,
    signal?: AbortSignal,
  ): Promise<void> {
    const { layout: { tasks: layouts }, storage } = this.context;
    this.suspend([...this.slots.values()].filter(({ layout }) => !retained.has(layout.id)));
    // A task that was lost and is assigned again is reopened too, because its state may be too old by now.
    for (const [id, { state }] of this.slots) {
      if (retained.has(id)) continue;
      this.slots.delete(id);
      await state.close();
    }
    for (const id of tasks) {
      if (this.slots.has(id)) continue;
      const layout = layouts.get(id)!;
      signal?.throwIfAborted();
      const isStateless = layout.state.stores.length === 0;
      const state = isStateless ? memoryTaskState([]) : await storage.open(id, layout.state);
      const idle = { opening: null, start: null, running: null };
      this.slots.set(id, { layout, state, ...idle, latestOffsets: new Map() });
    }
    this.listRunning();
  }

  /** Discards all uncommitted work. Restores continue if the instance has not lost the tasks. */
  discardWork({ isLost }: { readonly isLost: boolean }): void {
    this.suspend([...this.slots.values()].filter(({ running }) => isLost || running !== null));
    this.environment.output.clear();
  }

  private suspend(slots: readonly Slot[]): void {
    for (const slot of slots) {
      slot.opening?.abort();
      slot.running?.close();
      slot.opening = slot.start = slot.running = null;
    }
    this.listRunning();
  }

  private listRunning(): void {
    const slots = [...this.slots.values()];
    this.running = slots.flatMap(({ running }) => running ?? []);
    this.restoring = new Set(
      slots.flatMap(({ layout, running }) => running ? [] : layout.subtopology.id),
    );
  }

  /** Restores the suspended tasks and starts the restored ones. Starting can emit, so no commit may be in flight. */
  resume(): void {
    if (this.areRunning) return;
    try {
      for (const slot of this.slots.values()) {
        if (slot.opening === null) void this.open(slot, slot.opening = new AbortController());
        if (slot.start === null) continue;
        this.onRestored(slot.layout.id, slot.start);
        slot.running = new RunningTask(slot.layout, slot.state, slot.start, this.environment);
        slot.start = null;
      }
    } finally {
      this.listRunning();
    }
  }

  private async open(slot: Slot, { signal }: AbortController): Promise<void> {
    const { reporter, wake, fail } = this.context;
    const { id, partition, sources: [{ topic }] } = slot.layout;
    try {
      const start = await reporter.retrying(`Restoring task ${id}`, signal, async (explain) => {
        const start = await this.findStart(slot);
        await this.restorer.restore(slot.layout, slot.state, start, signal, explain);
        return start;
      }, { topic, partition, progressMs: () => this.restorer.progressMs });
      if (signal.aborted) return;
      slot.start = start;
      wake();
    } catch (error) {
      if (!signal.aborted) fail(error);
    }
  }

  private async findStart({ layout, latestOffsets }: Slot): Promise<StartPoint> {
    const { cluster, context: { settings, layout: { applicationId } } } = this;
    const committed = await fetchCommitted(cluster, applicationId, layout);
    const offsets = new Map(committed.offsets);
    const uncommitted = new Map<string, { isLatest: boolean }>();
    for (const { topic, kind } of layout.sources.filter(({ topic }) => !offsets.has(topic))) {
      const isLatest = settings.startsAtLatest && kind === "stream";
      const offset = latestOffsets.get(topic) ??
        await initialOffset(cluster, topic, layout.partition, isLatest);
      if (isLatest) latestOffsets.set(topic, offset);
      offsets.set(topic, offset);
      uncommitted.set(topic, { isLatest });
    }
    return { ...committed, offsets, uncommitted };
  }

  /**
   * Throws if a task's position is not in the log, so that input would be skipped. It returns if the position is
   * merely outdated, and the caller must then discard all work.
   */
  async requireNoGap(task: RunningTask): Promise<void> {
    const { applicationId } = this.context.layout;
    const { input: { topic, lost, queue }, committedOffset, cleanOffset, plan } = task.outOfRange!;
    const { offsets } = await fetchCommitted(this.cluster, applicationId, task.layout);
    // A zombie falls out of range when the new owner purges a repartition topic.
    if (offsets.get(topic) !== committedOffset) return;
    // Retention has moved the log start offset before the task's first fetch.
    if (committedOffset === undefined && cleanOffset === queue.fetchOffset) return;
    const { reason, resumeOffset } = lost!;
    const loss = describeLoss(lost!);
    // The records of a repartition topic are themselves the results of committed input.
    const isUncommitted = plan.kind !== "repartition" && (cleanOffset ?? Infinity) <= resumeOffset;
    if (reason === "truncated" && isUncommitted) {
      return this.context.reporter.warn(`truncated ${topic}`, () => loss);
    }
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `Cannot read the input, because ${loss}. To continue without the lost records, reset ` +
        `this partition's offset in group ${applicationId} to ${resumeOffset}. To start over, call reset().`,
    );
  }

  async close(): Promise<void> {
    this.discardWork({ isLost: true });
    await this.assign({ tasks: new Set(), retained: new Set() });
  }
}
