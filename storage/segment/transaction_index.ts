/**
 * The aborted transactions of a segment (`.txnindex`, KIP-98), in the order of their markers. The
 * file exists only if the segment has an aborted transaction.
 */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { getInt64, setInt64 } from "../../protocol/records/batch.ts";
import { MalformedFileError } from "../text_formats.ts";
import { isBadSector } from "./bad_sectors.ts";
import { CorruptIndexError, type EntryFormat, IndexEntries } from "./index_entries.ts";
import type { IndexPageCache } from "./index_page_cache.ts";

const VERSION = 0;
const ENTRY_BYTES = 34;

/** An aborted transaction, from its first record (`firstOffset`) to its marker (`lastOffset`). */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** The last stable offset after the marker was written. */
  readonly lastStableOffset: number;
}

/**
 * Reads all entries, ignoring a torn entry at the end. A missing file has no entries. Throws
 * `MalformedFileError` for an unknown version.
 */
export function readTransactionIndex(files: FileSystem, path: string): AbortedTransaction[] {
  if (files.status(path) === null) return [];
  const bytes = files.readFile(path);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const count = Math.floor(bytes.length / ENTRY_BYTES);
  return Array.from({ length: count }, (_, i) => {
    const at = i * ENTRY_BYTES;
    const version = view.getInt16(at);
    if (version > VERSION) {
      throw new MalformedFileError(`Cannot read ${path}: unknown version ${version}`);
    }
    return readEntry(view, at);
  });
}

function readEntry(view: DataView, at: number): AbortedTransaction {
  return {
    producerId: getInt64(view, at + 2),
    firstOffset: getInt64(view, at + 10),
    lastOffset: getInt64(view, at + 18),
    lastStableOffset: getInt64(view, at + 26),
  };
}

function writeEntry(view: DataView, at: number, entry: AbortedTransaction): void {
  view.setInt16(at, VERSION);
  setInt64(view, at + 2, entry.producerId);
  setInt64(view, at + 10, entry.firstOffset);
  setInt64(view, at + 18, entry.lastOffset);
  setInt64(view, at + 26, entry.lastStableOffset);
}

/** Encodes entries in the index file format. */
export function transactionIndexBytes(entries: readonly AbortedTransaction[]): Uint8Array {
  const bytes = new Uint8Array(entries.length * ENTRY_BYTES);
  const view = new DataView(bytes.buffer);
  entries.forEach((entry, i) => writeEntry(view, i * ENTRY_BYTES, entry));
  return bytes;
}

const TRANSACTION_ENTRIES: EntryFormat = {
  bytes: ENTRY_BYTES,
  problem(entries) {
    let marker = -1;
    for (let at = 0; at < entries.byteLength; at += ENTRY_BYTES) {
      const version = entries.getInt16(at);
      if (version > VERSION) return `unknown version ${version}`;
      const { firstOffset, lastOffset } = readEntry(entries, at);
      if (lastOffset <= marker) {
        return `the marker at offset ${lastOffset} follows a marker at offset ${marker}`;
      }
      if (firstOffset >= lastOffset) {
        return `the transaction that starts at offset ${firstOffset} ends at offset ${lastOffset}`;
      }
      marker = lastOffset;
    }
    return null;
  },
};

/** The transaction index of one segment. Entries are written immediately, since aborts are rare. */
export class TransactionIndex extends IndexEntries {
  constructor(files: FileSystem, path: string, pages: IndexPageCache) {
    super(files, path, pages, TRANSACTION_ENTRIES);
  }

  append(entry: AbortedTransaction): void {
    const at = this.addEntry();
    writeEntry(this.added, at, entry);
    this.persist();
  }

  /**
   * Adds the transactions that overlap the range from `offset` to `upperOffset` to `found`. Returns
   * true if later segments need not be searched.
   */
  collect(offset: number, upperOffset: number, found: AbortedTransaction[]): boolean {
    const { count } = this;
    if (count === 0) return false;
    for (let i = this.countBefore(offset); i < count; i++) {
      const entry = this.read(i, readEntry);
      if (entry.firstOffset < upperOffset) found.push(entry);
      if (entry.lastStableOffset >= upperOffset) return true;
    }
    return false;
  }

  /** Counts the transactions whose markers are before `offset`. */
  countBefore(offset: number): number {
    return this.countWhile((entries, at) => getInt64(entries, at + 18) < offset);
  }

  /** Removes the transactions whose markers are at or after `offset`. */
  truncateTo(offset: number): void {
    const { count } = this;
    if (count === 0) return;
    const retained = this.countBefore(offset);
    if (retained === count) return;
    this.truncate(retained);
    if (retained > 0) this.persist();
    else this.files.remove(this.path);
  }

  /** Replaces all entries. Rewrites and fsyncs the file only if its contents differ. */
  replace(entries: readonly AbortedTransaction[]): void {
    const bytes = transactionIndexBytes(entries);
    if (this.fileEquals(bytes)) return this.invalidate();
    this.reset();
    if (entries.length === 0) return this.files.remove(this.path);
    const file = this.files.openWrite(this.path);
    try {
      file.truncate(0);
      file.writeAt(bytes, 0);
      file.sync();
    } finally {
      file.close();
    }
    this.invalidate();
  }

  /** Like `replace`, but leaves the fsync to the caller. */
  rewrite(entries: readonly AbortedTransaction[]): void {
    const bytes = transactionIndexBytes(entries);
    if (entries.length === 0) this.files.remove(this.path);
    else this.files.writeFileAtomic(this.path, bytes, false);
    this.reset();
    this.expect([bytes.length, crc32c(bytes) | 0]);
  }

  private fileEquals(expected: Uint8Array): boolean {
    const status = this.files.status(this.path);
    if (status === null) return expected.length === 0;
    if (status.size !== expected.length) return false;
    try {
      return this.files.readFile(this.path).every((byte, i) => byte === expected[i]);
    } catch (error) {
      if (!isBadSector(error)) throw error;
      return false;
    }
  }

  /** Reads the file if its checksum is known. Throws `CorruptIndexError`. */
  private checkContent(): void {
    if (this.summary === null) return;
    const content = new Uint8Array(this.fileBytes);
    this.readFile(content, 0);
    this.requireChecksum(content);
  }

  /**
   * Throws `CorruptIndexError` if the file is invalid for a segment that starts at `baseOffset`.
   */
  check(baseOffset: number): void {
    this.checkFile();
    this.checkContent();
    if (this.countBefore(baseOffset) === 0) return;
    throw new CorruptIndexError(
      `${this.path} contains a marker below the base offset ${baseOffset}`,
    );
  }
}
