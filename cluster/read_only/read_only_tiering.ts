/** Takes the place of `Tiering` on a broker of a read-only cluster. */
import { every, type Timer } from "../../lib/async/clock.ts";
import { forEachInSteps } from "../../lib/async/steps.ts";
import type { ImageChanges } from "../image/apply.ts";
import type { Partition } from "../replicas/partition.ts";
import type { ReplicaTiering } from "../replicas/replica_tiering.ts";
import { taskIntervalMs, type TieringContext } from "../tiering/context.ts";
import { createContext, type TieringView } from "../tiering/tiering.ts";
import { ImportedPartition } from "./imported_partition.ts";
import { readOnlyIo } from "./read_only_io.ts";
import { type ImporterOptions, TopicImporter } from "./topic_importer.ts";

export class ReadOnlyTiering implements ReplicaTiering, TieringView {
  readonly context: TieringContext;
  private readonly importer: TopicImporter;
  private readonly imported = new Map<Partition, ImportedPartition>();
  private timer: Timer | null = null;
  private isPolling = false;

  constructor(options: ImporterOptions) {
    const restricted = { ...options, io: readOnlyIo(options.io) };
    this.context = createContext(restricted);
    this.importer = new TopicImporter(restricted);
  }

  /** No partition uploads or deletes objects. */
  get partitions(): TieringView["partitions"] {
    return [].values();
  }

  start(): void {
    const { clock, config } = this.context;
    this.importer.poll();
    this.timer = every(clock, taskIntervalMs(config), () => void this.poll());
  }

  private async poll(): Promise<void> {
    this.importer.poll();
    this.context.cacheFiles.measure(this.context.cache.bytes);
    if (this.isPolling) return;
    this.isPolling = true;
    await this.context.scheduler.run(forEachInSteps(this.imported.values(), (each) => each.poll()));
    this.isPolling = false;
  }

  onImage({ removedTopics }: ImageChanges): void {
    for (const { name } of removedTopics.values()) this.context.stats.removeTopic(name);
  }

  /** The local log of an imported partition is empty, so losing it loses nothing. */
  onCreated(): void {}

  /** Followers serve the partition too, because consumers may fetch from them (KIP-392). */
  prepare(partition: Partition): void {
    if (partition.log.config.remote === null || this.imported.has(partition)) return;
    const imported = partition.imported = new ImportedPartition(this.context, partition);
    this.imported.set(partition, imported);
    partition.notifySoon();
  }

  /** A topic is imported from its creation to its deletion, whatever else changes. */
  update(): void {}

  remove(partition: Partition): void {
    this.imported.get(partition)?.stop();
    this.imported.delete(partition);
  }

  stop(): void {
    this.timer?.cancel();
    this.importer.stop();
    this.context.cache.close();
    for (const each of this.imported.values()) each.stop();
    this.imported.clear();
    this.context.io.close();
  }
}
