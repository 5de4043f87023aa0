/** Polls the source's checkpoints while this node is the active controller, and imports their topics. */
import { StoreError } from "../../lib/object_store/object_store.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import type { Controller } from "../controller/controller.ts";
import { incarnationOf } from "../image/incarnation.ts";
import { listCheckpoints, readLatestCheckpoint } from "../remote_restore/checkpoint.ts";
import type { TieringOptions } from "../tiering/context.ts";
import { RetriedTask } from "../tiering/retried_task.ts";
import { type ImportResult, importTopics, type SourceMetadata } from "./import_topics.ts";
import { readSourceLineage } from "./source_store.ts";

/** The operation under which name conflicts are reported. They must not delay other imports. */
const CONFLICTS = "importing topics whose names are in use";
const NAMES_SHOWN_MAX = 5;

/** The batches of one import. The next poll continues a larger one. */
const BATCHES_MAX = 100;

export interface ImporterOptions extends TieringOptions {
  readonly controller: Pick<Controller, "isActive" | "submit">;
}

export class TopicImporter {
  private readonly task: RetriedTask;
  /** The newest checkpoint, which is downloaded only once. */
  private source: SourceMetadata | null = null;
  /** The key of the checkpoint that has been imported without conflicts. */
  private imported: string | null = null;

  constructor(private readonly options: ImporterOptions) {
    this.task = new RetriedTask(options, "importing topics", () => this.run());
  }

  poll(): void {
    this.task.request();
  }

  private async run(): Promise<void> {
    const { controller, io, stats } = this.options;
    if (!controller.isActive) {
      this.source = this.imported = null;
      return stats.clear(CONFLICTS);
    }
    const key = (await listCheckpoints(io)).at(-1);
    if (key === this.imported) return;
    if (this.source === null || this.source.checkpoint !== key) this.source = await this.read();
    try {
      await this.importTopics(this.source);
    } catch (error) {
      // The next controller continues the import.
      if (!(error instanceof KafkaError && error.errorName === "NOT_CONTROLLER")) throw error;
    }
  }

  private async read(): Promise<SourceMetadata> {
    const { io, scheduler, image } = this.options;
    const lineage = await readSourceLineage(io, image());
    const checkpoint = await readLatestCheckpoint(io, KEYLESS, scheduler);
    if (checkpoint === null || incarnationOf(checkpoint.image)?.lineage !== lineage) {
      throw new StoreError(
        "missing",
        "the object store has no checkpoint of the source cluster; check that cluster's /health",
      );
    }
    return { lineage, checkpoint: checkpoint.key, image: checkpoint.image };
  }

  private async importTopics(source: SourceMetadata): Promise<void> {
    const { controller, logger } = this.options;
    for (let batches = 0; batches < BATCHES_MAX; batches++) {
      const result = await controller.submit((context) => importTopics(source, context));
      if (!result.isComplete) continue;
      if (batches > 0) logger.info("imported topics", { checkpoint: source.checkpoint });
      this.imported = result.conflicts.length === 0 ? source.checkpoint : null;
      return this.report(result);
    }
  }

  private report({ conflicts }: ImportResult): void {
    const { stats } = this.options;
    if (conflicts.length === 0) return stats.clear(CONFLICTS);
    const names = conflicts.slice(0, NAMES_SHOWN_MAX).join(", ");
    const message = `local topics have the names of ${conflicts.length} topic(s) of the source ` +
      `cluster, such as ${names}; delete the local topics to import them`;
    stats.fail(CONFLICTS, new Error(message));
  }

  stop(): void {
    this.task.stop();
  }
}
