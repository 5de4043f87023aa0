/**
 * New replicas whose logs are yet to be made: each takes a few files and a sync, and everybody would
 * wait while those of a thousand partitions are made.
 */
import type { Pacer, Steps } from "../../lib/async/pacer.ts";

export class NewReplicas {
  private readonly waiting = new Set<{ readonly topic: string; readonly index: number }>();
  private isWorking = false;
  private work: void | Promise<void> = undefined;

  constructor(
    /** Makes the log of a replica, unless it is there by now, or not wanted any more. */
    private readonly makeLog: (topic: string, index: number) => void,
    /** Called when none is waiting. */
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

  /** Makes some logs now, and the others while clients are served. */
  makeInSteps(pacer: Pacer): void {
    if (this.isWorking) return;
    this.isWorking = true;
    this.work = pacer.run(this.make());
  }

  /** Fulfils once the logs of all that are waiting are made; undefined where none is. */
  get allMade(): Promise<void> | undefined {
    return (this.isWorking && this.work) || undefined;
  }

  /** Makes none of those that are waiting. */
  clear(): void {
    this.waiting.clear();
  }
}
