/**
 * The inventory of a log: which segments it has, and what they contain (ADR 37).
 *
 * An inventory that is out of date would report damage where there is none, so three things rule
 * that out. Its name ends in `.deleted`, so Kafka and earlier versions remove it when they open the
 * log. Its name contains the checksum of its content, so a torn or older content is ignored. And it
 * is removed before any change that contradicts it. Without an inventory, nothing is assumed.
 */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { isBadSector } from "../segment/bad_sectors.ts";
import type { IndexSummary } from "../segment/index_entries.ts";
import type { DamagedRange } from "../segment/segment_integrity.ts";
import type { EpochEntry } from "../text_formats.ts";

const VERSION = 0;
const NAME = /^segments-\d{10}\.takhin\.deleted$/;

export interface InventoriedSegment {
  readonly baseOffset: number;
  /** The remaining fields are absent until the segment is fsynced. The last one may have grown. */
  readonly size?: number;
  readonly digest?: number | null;
  /** The offset, time and transaction index. */
  readonly indexes?: readonly (IndexSummary | null)[];
  /** See `SegmentIntegrity`. */
  readonly isDamaged?: true;
  readonly needsTransactions?: true;
  readonly needsCopy?: true;
  /** The damage of which no replica had an intact copy. */
  readonly lost?: readonly DamagedRange[];
}

export interface Inventory {
  readonly topicId: string;
  /** All records below this offset were fsynced. */
  readonly fsyncedOffset: number;
  /** The log has no gaps from this offset on. */
  readonly contiguousFrom: number;
  /** If set, the producer state from this offset on was built without some damaged batches. */
  readonly staleProducersFrom: number | null;
  /** The CRC of the producer snapshot at `fsyncedOffset`, whose content does not name its offset. */
  readonly snapshotChecksum?: number;
  /** The leader epochs that start below `fsyncedOffset`. */
  readonly epochs: readonly EpochEntry[];
  readonly segments: readonly InventoriedSegment[];
}

export function inventoryBytes(inventory: Inventory): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ version: VERSION, ...inventory }));
}

/** Returns the only name under which this content is valid. */
export function inventoryName(bytes: Uint8Array): string {
  return `segments-${String(crc32c(bytes)).padStart(10, "0")}.takhin.deleted`;
}

function namesIn(files: FileSystem, directory: string): string[] {
  return files.list(directory).map(({ name }) => name);
}

export function inventoriesAmong(names: Iterable<string>): string[] {
  return [...names].filter((name) => NAME.test(name));
}

/** Returns null unless the directory has exactly one inventory, and that is intact. */
export function readInventory(
  files: FileSystem,
  directory: string,
  names: Iterable<string> = namesIn(files, directory),
): Inventory | null {
  const found = inventoriesAmong(names);
  if (found.length !== 1) return null;
  try {
    const bytes = files.readFile(joinPath(directory, found[0]));
    if (bytes.length === 0 || inventoryName(bytes) !== found[0]) return null;
    const { version, ...inventory } = JSON.parse(new TextDecoder().decode(bytes));
    return version === VERSION ? inventory : null;
  } catch (error) {
    if (!isBadSector(error)) throw error;
    return null;
  }
}

export function removeInventory(
  files: FileSystem,
  directory: string,
  names: Iterable<string> = namesIn(files, directory),
): void {
  for (const name of inventoriesAmong(names)) files.remove(joinPath(directory, name));
}
