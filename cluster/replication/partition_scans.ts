/** Runs an action on all partitions of a node incrementally, yielding to the event loop. */
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { Partition } from "../replicas/partition.ts";

type Action = (partition: Partition) => void;

export class PartitionScans {
  /** The scans in progress by name, each with the action of the scan that is queued behind it, if any. */
  private readonly running = new Map<string, Action | null>();
  private isStopped = false;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly partitions: () => Iterable<Partition>,
  ) {}

  /**
   * Starts a scan. If one of the same name is in progress, another follows it, because it has passed some
   * partitions already. At most one is queued per name.
   */
  run(name: string, action: Action): void {
    if (this.running.has(name)) this.running.set(name, action);
    else void this.scheduler.run(this.scan(name, action));
  }

  private *scan(name: string, first: Action): Steps<void> {
    try {
      for (let action: Action | null = first; action !== null; action = this.running.get(name)!) {
        this.running.set(name, null);
        for (const partition of this.partitions()) {
          if (this.isStopped) return;
          action(partition);
          yield;
        }
      }
    } finally {
      this.running.delete(name);
    }
  }

  stop(): void {
    this.isStopped = true;
  }
}
