/** Records every entry that a cluster commits, by reading its replicas. Later deletions do not affect it. */
import type { Partition } from "../../../../cluster/replicas/partition.ts";
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import { internalsOf } from "../../core/internals.ts";
import { type Entry, readEntries } from "./entries.ts";
import type { Replica, Site } from "./site.ts";

export class PartitionLedger {
  /** An offset has several entries only if the cluster lost committed records. */
  private readonly versions: Entry[][] = [];
  /** The highest log start offset of any replica. */
  startOffset = 0;

  at(offset: number): readonly Entry[] {
    return this.versions[offset] ?? [];
  }

  has({ offset, identity }: Entry): boolean {
    return this.at(offset).some((each) => each.identity === identity);
  }

  add(entry: Entry): void {
    (this.versions[entry.offset] ??= []).push(entry);
  }

  /** Returns the most recent entry of each offset. */
  entries(from = 0, to = Infinity): Entry[] {
    return this.versions.slice(from, to).flatMap((all) => all.slice(-1));
  }
}

export interface LedgerListener {
  onEntry(replica: Replica, entry: Entry): void;
  onStartOffset(replica: Replica, offset: number): void;
}

export class Ledger {
  private readonly partitions = new Map<string, PartitionLedger>();
  private readonly cursors = new WeakMap<Partition, { offset: number; ledger: PartitionLedger }>();

  constructor(private readonly site: Site) {}

  byId(topicId: string, index: number): PartitionLedger {
    const key = `${topicId}-${index}`;
    if (!this.partitions.has(key)) this.partitions.set(key, new PartitionLedger());
    return this.partitions.get(key)!;
  }

  /** The ledger of the topic that has this name now. */
  of({ topic, partition }: TopicPartition): PartitionLedger {
    return this.byId(this.site.image.topicsByName.get(topic)!.id, partition);
  }

  /** Reads the entries that were committed since the last call. */
  update(listener?: LedgerListener): void {
    for (const { id: node, broker } of this.site.machines) {
      if (broker === null) continue;
      for (const partition of internalsOf(broker).replicas.openPartitions) {
        if (!partition.topic.startsWith("__")) this.read({ node, partition }, listener);
      }
    }
  }

  private read(replica: Replica, listener?: LedgerListener): void {
    const { partition, partition: { log, topicId, index } } = replica;
    if (log.isOffline || partition.truncation !== null) return;
    if (!this.cursors.has(partition)) {
      this.cursors.set(partition, { offset: 0, ledger: this.byId(topicId, index) });
    }
    const cursor = this.cursors.get(partition)!;
    const { ledger, offset } = cursor;
    if (log.logStartOffset > ledger.startOffset) {
      ledger.startOffset = log.logStartOffset;
      listener?.onStartOffset(replica, log.logStartOffset);
    }
    cursor.offset = log.highWatermark;
    if (cursor.offset <= offset) return;
    for (const entry of readEntries(log, Math.max(offset, log.logStartOffset))) {
      if (ledger.has(entry)) continue;
      ledger.add(entry);
      listener?.onEntry(replica, entry);
    }
  }
}
