/**
 * A queue of the logs of removed replicas. Deleting a log closes its files and renames its
 * directory, so deleting a thousand in one go would block the event loop.
 */
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import { partitionDirectoryName, type TopicPartition } from "../../storage/topic_partition.ts";

export class PendingLogDeletions {
  private readonly queue = new Map<string, TopicPartition>();
  private isWorking = false;

  constructor(private readonly deleteLog: (partition: TopicPartition) => void) {}

  add(partition: TopicPartition): void {
    this.queue.set(partitionDirectoryName(partition), partition);
  }

  /** Deletes a queued log immediately so that its name can be reused. */
  deleteNow(name: string): void {
    const partition = this.queue.get(name);
    if (partition === undefined) return;
    this.queue.delete(name);
    this.deleteLog(partition);
  }

  private *deleteEach(): Steps<void> {
    for (const name of this.queue.keys()) {
      this.deleteNow(name);
      yield;
    }
    this.isWorking = false;
  }

  deleteInSteps(scheduler: Scheduler): void {
    if (this.isWorking) return;
    this.isWorking = true;
    scheduler.run(this.deleteEach());
  }

  deleteAll(): void {
    runToCompletion(this.deleteEach());
  }
}
