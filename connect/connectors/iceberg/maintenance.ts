/** Keeps the metadata and the small files of the sink's tables bounded (ADR 80). */
import type { TableMetadata } from "./catalog.ts";
import { offsetsKey } from "./offsets.ts";
import type { WriterParts } from "./table_writer.ts";

/** What a snapshot adds to a table's metadata, without the offsets in its summary. */
const SNAPSHOT_BYTES = 600;
/** Half of the largest response that the catalog client accepts. */
const HISTORY_BYTES_WARNING = 16 * 1024 * 1024;

export class Maintenance {
  constructor(private readonly parts: WriterParts) {}

  /** Call it with the tables that have just committed rows. */
  async run(names: readonly string[]): Promise<void> {
    for (const name of names) {
      const table = await this.parts.catalog.loadTable(name).catch(() => null);
      if (table !== null) this.checkHistory(name, table);
    }
  }

  private checkHistory(name: string, { snapshotCount = 0, properties }: TableMetadata): void {
    const { warnings, context } = this.parts;
    const offsets = properties[offsetsKey(context.connectorName)] ?? "";
    const bytes = snapshotCount * (SNAPSHOT_BYTES + offsets.length);
    if (bytes < HISTORY_BYTES_WARNING) return warnings.remove("too_many_snapshots", name);
    const cause = `The table has ${snapshotCount} snapshots. Twice as many can block the task.`;
    warnings.add("too_many_snapshots", name, cause);
  }
}
