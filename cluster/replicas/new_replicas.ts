/**
 * A queue of new replicas whose logs have not been created yet. Each log needs several files and an
 * fsync, so creating a thousand in one go would block the event loop.
 */
import type { Pacer, Steps } from "../../lib/async/pacer.ts";

export class NewReplicas {
  private readonly waiting = new Set<{ readonly topic: string; readonly index: number }>();
  private isWorking = false;
  private work: void | Promise<void> = undefined;

  constructor(
    /** Creates a replica's log, unless it already exists or is no longer assigned. */
    private readonly makeLog: (topic: string, index: number) => void,
    /** Called when the queue becomes empty. */
    private readonly onMade: () => void,
  ) {}

  add(topic: string, index: number): void {
    this.waiting.add({ topic, index });
  }

  *make(): Steps<void> {
    for (const replica of this.waiting) {
      this.waiting.delete(replica);
      this.makeLog(replica.topic, replica.index);
      yield;
    }
    this.isWorking = false;
    this.onMade();
  }

  /** Creates the queued logs incrementally, starting now. */
  makeInSteps(pacer: Pacer): void {
    if (this.isWorking) return;
    this.isWorking = true;
    this.work = pacer.run(this.make());
  }

  /** Resolves once all queued logs are created. Undefined if none are queued. */
  get allMade(): Promise<void> | undefined {
    return (this.isWorking && this.work) || undefined;
  }

  /** Drops all queued replicas. */
  clear(): void {
    this.waiting.clear();
  }
}
