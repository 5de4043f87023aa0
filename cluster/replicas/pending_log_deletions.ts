/**
 * Logs of replicas that are given up and yet to be deleted: each has files to close and a folder to
 * rename, and everybody would wait while those of a thousand partitions are.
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

  /** Deletes the log that would be in the way of a new one. */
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
