/**
 * Reads and writes producer state snapshots (`OFFSET.snapshot`) in Kafka's format version 1: an
 * int16 version, a uint32 CRC-32C of the remaining bytes, and the entries.
 */
import { type FileSystem } from "../../lib/fs/files.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { MalformedFileError } from "../text_formats.ts";

const VERSION = 1;
const CRC_START = 2;
const ENTRIES_START = 6;

export interface ProducerSnapshotEntry {
  readonly producerId: number;
  readonly epoch: number;
  readonly lastSequence: number;
  readonly lastOffset: number;
  /** The last batch's record count minus one. */
  readonly offsetDelta: number;
  readonly timestamp: number;
  readonly coordinatorEpoch: number;
  /** -1 if no transaction is open. */
  readonly currentTxnFirstOffset: number;
}

/** Reads a snapshot. Throws `MalformedFileError` if it is corrupt. */
export function readProducerSnapshot(files: FileSystem, path: string): ProducerSnapshotEntry[] {
  const bytes = files.readFile(path);
  try {
    const reader = new Reader(bytes);
    const version = reader.int16();
    if (version !== VERSION) reader.fail(`unknown version ${version}`);
    const crc = reader.uint32();
    if (crc !== crc32c(bytes, ENTRIES_START)) reader.fail("CRC mismatch");
    const count = reader.arrayLength(true);
    return Array.from({ length: count }, () => ({
      producerId: reader.int64(),
      epoch: reader.int16(),
      lastSequence: reader.int32(),
      lastOffset: reader.int64(),
      offsetDelta: reader.int32(),
      timestamp: reader.int64(),
      coordinatorEpoch: reader.int32(),
      currentTxnFirstOffset: reader.int64(),
    }));
  } catch (error) {
    throw new MalformedFileError(`Cannot read ${path}: ${(error as Error).message}`);
  }
}

export function writeProducerSnapshot(
  files: FileSystem,
  path: string,
  entries: readonly ProducerSnapshotEntry[],
): void {
  const writer = new Writer(ENTRIES_START + 4 + entries.length * 46);
  writer.int16(VERSION);
  writer.uint32(0);
  writer.int32(entries.length);
  for (const entry of entries) {
    writer.int64(entry.producerId);
    writer.int16(entry.epoch);
    writer.int32(entry.lastSequence);
    writer.int64(entry.lastOffset);
    writer.int32(entry.offsetDelta);
    writer.int64(entry.timestamp);
    writer.int32(entry.coordinatorEpoch);
    writer.int64(entry.currentTxnFirstOffset);
  }
  const bytes = writer.finish();
  new DataView(bytes.buffer).setUint32(CRC_START, crc32c(bytes, ENTRIES_START));
  // No fsync is needed: if a crash corrupts the snapshot, its CRC fails and it is rebuilt.
  files.writeFile(path, bytes);
}
