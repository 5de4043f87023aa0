/**
 * The inventory of a log: which segments it has, and what they contain (ADR 6).
 *
 * An inventory that is out of date would report damage where there is none, so three things rule
 * that out. Its name ends in `.deleted`, so Kafka and earlier versions remove it when they open the
 * log. Its name contains the checksum of its content, so a torn or older content is ignored. And it
 * is replaced before any change that contradicts it. Without an inventory, nothing is assumed.
 */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { type FileSystem, isOutOfResources, joinPath } from "../../lib/fs/files.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { isBadSector } from "../segment/bad_sectors.ts";
import type { IndexSummary } from "../segment/index_entries.ts";
import type { DamagedRange } from "../segment/segment_integrity.ts";
import type { EpochEntry } from "../text_formats.ts";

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

/** The value of `contiguousFrom` while gaps are being written. JSON has no infinity. */
export const ANY_GAPS = Number.MAX_SAFE_INTEGER;

export interface Inventory {
  /** A crash can leave two inventories, of which the later one applies. */
  readonly generation: number;
  /** Set while the log is being changed. Only the segments that need a repair are then listed. */
  readonly isPartial?: true;
  readonly topicId: string;
  /** All records below this offset were fsynced. */
  readonly fsyncedOffset: number;
  /** The log has no gaps from this offset on. */
  readonly contiguousFrom: number;
  /** See `Purges.endOffset`. If it is absent, any gap may be a purge. */
  readonly purgedOffset?: number;
  /** If set, the producer state from this offset on was built without some damaged batches. */
  readonly staleProducersFrom: number | null;
  /** The CRC of the producer snapshot at `fsyncedOffset`, whose content does not name its offset. */
  readonly snapshotChecksum?: number;
  /** The leader epochs that start below `fsyncedOffset`. */
  readonly epochs: readonly EpochEntry[];
  readonly segments: readonly InventoriedSegment[];
  /** The first offset of the segments that startup has given up, until the loss is reported. */
  readonly lostFrom?: number;
}

/**
 * An inventory with `purgedOffset` has version 1, so that earlier releases remove it at startup.
 * They purge without updating that offset, which would leave it too low.
 */
function versionOf({ purgedOffset }: Inventory): number {
  return purgedOffset === undefined ? 0 : 1;
}

export function inventoryBytes(inventory: Inventory): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ version: versionOf(inventory), ...inventory }));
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

/** Returns the intact inventories of a directory, the latest first. */
export function readInventories(
  files: FileSystem,
  directory: string,
  names: Iterable<string> = namesIn(files, directory),
): Inventory[] {
  return inventoriesAmong(names).flatMap((name) => readIntact(files, directory, name) ?? [])
    .sort((a, b) => b.generation - a.generation);
}

/**
 * Writes an inventory, and then removes the earlier ones among `names`. Returns its name, or null if
 * it did not fit, in which case the directory has none.
 */
export function replaceInventory(
  files: FileSystem,
  directory: string,
  inventory: Inventory,
  names: readonly string[] = namesIn(files, directory),
): string | null {
  const bytes = inventoryBytes(inventory);
  const name = inventoryName(bytes);
  try {
    files.writeFile(joinPath(directory, name), bytes);
  } catch (error) {
    if (!isOutOfResources(error)) throw error;
    removeInventory(files, directory, [...names, name]);
    return null;
  }
  removeInventory(files, directory, names.filter((each) => each !== name));
  return name;
}

function readIntact(files: FileSystem, directory: string, name: string): Inventory | null {
  try {
    const bytes = files.readFile(joinPath(directory, name));
    if (bytes.length === 0 || inventoryName(bytes) !== name) return null;
    const { version, ...inventory } = parsePlainJson(new TextDecoder().decode(bytes));
    return version === versionOf(inventory) ? inventory : null;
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
