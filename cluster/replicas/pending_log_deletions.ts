/**
 * A queue of the logs of removed replicas. Deleting a log closes its files and renames its
 * directory, so deleting a thousand in one go would block the event loop.
 */
import { atOnce, type Pacer, type Steps } from "../../lib/async/pacer.ts";
import { partitionDirectoryName, type TopicPartition } from "../../storage/topic_partition.ts";

export class GivenUpLogs {
  private readonly waiting = new Map<string, TopicPartition>();
  private isWorking = false;

  constructor(private readonly deleteLog: (partition: TopicPartition) => void) {}

  add(partition: TopicPartition): void {
    this.waiting.set(partitionDirectoryName(partition), partition);
  }

  /** Deletes a queued log immediately so that its name can be reused. */
  makeWay(name: string): void {
    const partition = this.waiting.get(name);
    if (partition === undefined) return;
    this.waiting.delete(name);
    this.deleteLog(partition);
  }

  private *deleteEach(): Steps<void> {
    for (const name of this.waiting.keys()) {
      this.makeWay(name);
      yield;
    }
    this.isWorking = false;
  }

  deleteInSteps(pacer: Pacer): void {
    if (this.isWorking) return;
    this.isWorking = true;
    pacer.run(this.deleteEach());
  }

  deleteAll(): void {
    atOnce(this.deleteEach());
  }
}
