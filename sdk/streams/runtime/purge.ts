/** Deletes the consumed records of repartition topics, whose retention is unlimited. */
import { partitionName, type PartitionOffset } from "../../../client/admin/group_offsets.ts";
import { deleteRecords } from "../../../client/admin/topics.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { messageOf } from "../../runtime/thrown.ts";
import type { Reporter } from "./reporter.ts";

const REQUEST_TIMEOUT_MS = 10_000;

export class RepartitionPurge {
  /** The committed offsets that are not purged yet, by `partitionName`. */
  private readonly pending = new Map<string, PartitionOffset>();

  constructor(private readonly cluster: ClusterClient, private readonly reporter: Reporter) {}

  committed(offset: PartitionOffset): void {
    this.pending.set(partitionName(offset.topic, offset.partition), offset);
  }

  /** A failure costs only disk space, so it is logged, and the next call retries. */
  async run(): Promise<void> {
    const byTopic = Map.groupBy(this.pending.values(), ({ topic }) => topic);
    await Promise.all(Array.from(byTopic, async ([topic, offsets]) => {
      try {
        await this.cluster.withRetries(() => this.purgeTopic(topic, offsets));
      } catch (error) {
        if (this.cluster.isClosed) return;
        this.reporter.warn(
          `purge ${topic}`,
          () => `failed to delete the consumed records of topic "${topic}": ${messageOf(error)}`,
        );
      }
    }));
  }

  private async purgeTopic(topic: string, offsets: readonly PartitionOffset[]): Promise<void> {
    await deleteRecords(this.cluster, topic, offsets, { timeoutMs: REQUEST_TIMEOUT_MS });
    for (const offset of offsets) {
      const name = partitionName(topic, offset.partition);
      if (this.pending.get(name) === offset) this.pending.delete(name);
    }
  }
}
