/**
 * A queue of new replicas whose logs have not been created yet. Each log needs several files and an
 * fsync, so creating a thousand in one go would block the event loop.
 */
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";

export class NewReplicas {
  private readonly queue = new Set<{ readonly topic: string; readonly index: number }>();
  private isWorking = false;
  private work: void | Promise<void> = undefined;

  constructor(
    /** Creates a replica's log, unless it already exists or is no longer assigned. */
    private readonly createLog: (topic: string, index: number) => void,
    /** Called when the queue becomes empty. */
    private readonly onDrained: () => void,
  ) {}

  add(topic: string, index: number): void {
    this.queue.add({ topic, index });
  }

  *createAll(): Steps<void> {
    for (const replica of this.queue) {
      this.queue.delete(replica);
      this.createLog(replica.topic, replica.index);
      yield;
    }
    this.isWorking = false;
    this.onDrained();
  }

  /** Creates the queued logs incrementally, starting now. */
  createInSteps(scheduler: Scheduler): void {
    if (this.isWorking) return;
    this.isWorking = true;
    this.work = scheduler.run(this.createAll());
  }

  /** Resolves once all queued logs are created. Undefined if none are queued. */
  get allCreated(): Promise<void> | undefined {
    return (this.isWorking && this.work) || undefined;
  }

  /** Drops all queued replicas. */
  clear(): void {
    this.queue.clear();
  }
}
