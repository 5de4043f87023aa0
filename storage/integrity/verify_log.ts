/** Verifies the files of an open log, and records in each segment what must be repaired. */
import { crc32cAppend } from "../../lib/crypto/crc32c.ts";
import { joinPath } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../log/log.ts";
import { readProducerSnapshot } from "../producer/producer_snapshot.ts";
import { SAVED_FILE_PREFIX } from "../recovery/corruption.ts";
import {
  LOG_SUFFIX,
  offsetFileName,
  PRODUCER_SNAPSHOT_SUFFIX,
  segmentBaseOffsets,
  segmentPaths,
} from "../segment/file_names.ts";
import type { IndexEntries } from "../segment/index_entries.ts";
import { syncFile } from "../segment/sync_file.ts";
import {
  LEADER_EPOCH_CHECKPOINT,
  PARTITION_METADATA,
  writePartitionMetadata,
} from "../text_formats.ts";
import { findDamage } from "./find_damage.ts";
import { inventoryName } from "./inventory.ts";
import { CHUNK_BYTES, type Pause, type SegmentReader } from "../log/segment_reader.ts";
import { hasEpochs, hasTopicId, padFile, readIfIntact } from "./startup_check.ts";

/** Larger producer snapshots and inventories are verified only when they are used. */
const SMALL_FILE_BYTES_MAX = 1024 * 1024;

/** Verifies a segment and its indexes. Throws `JobAbortedError` if it changes meanwhile. */
export async function verifySegment(reader: SegmentReader): Promise<void> {
  const { segment, segment: { integrity, transactionIndex }, parts } = reader;
  const { files } = parts.environment;
  const { suspicion, digestFrom, damage } = integrity;
  const findings = await findDamage(reader);
  const areIntact: boolean[] = [];
  for (const index of segment.indexFiles) areIntact.push(await verifyIndex(reader, index));
  reader.requireCurrent();
  if (integrity.damage !== damage) return; // A faster verification has newer findings.
  const isIntact = findings?.damage.length === 0;
  if (findings && !isIntact && !reader.isDetached) {
    padFile(files, segment.logPath, segment.writtenSize);
  }
  const found = findings && {
    ...findings,
    needsRewrite: !areIntact[0] || !areIntact[1] || reader.isDetached ||
      !files.exists(segment.logPath),
    needsTransactions: !areIntact[2] || (isIntact && transactionIndex.count < findings.aborts),
  };
  integrity.onVerified({ suspicion, digestFrom }, found);
  if (found === null) return;
  if (integrity.needsRepair) parts.integrity!.onSuspect();
  else if (found.gap !== null) parts.integrity!.requestCheck();
}

/** Compares an index file with its checksum, or records the checksum if it is unknown. */
async function verifyIndex(reader: SegmentReader, index: IndexEntries): Promise<boolean> {
  const { summary, fileBytes, version } = index;
  const size = reader.parts.environment.files.status(index.path)?.size;
  if (size === undefined) return fileBytes === 0 && index === reader.segment.transactionIndex;
  const buffer = new Uint8Array(Math.min(CHUNK_BYTES, fileBytes));
  let checksum = 0;
  for (let position = 0; position < fileBytes; position += buffer.length) {
    const part = buffer.subarray(0, fileBytes - position);
    await reader.pause(part.length);
    reader.requireCurrent();
    await reader.readPath(part, position, index.path);
    checksum = crc32cAppend(checksum, part);
  }
  if (index.version !== version) return true; // It has just been rebuilt.
  if (size < fileBytes) return false;
  if (summary !== null) return summary[1] === (checksum | 0);
  if (index.fileBytes === fileBytes) index.expect([fileBytes, checksum | 0]);
  return true;
}

/** Restores the files whose content the open log has in memory, and returns their names. */
export async function restoreSmallFiles(log: PartitionLog, pause: Pause): Promise<string[]> {
  const { topicId, leaderEpochs, syncs } = log;
  const integrity = log.integrity!;
  const reader = integrity.readerOf(log.segments.active, pause);
  const { files } = reader.parts.environment;
  const restored: string[] = [];
  // Loading a file first keeps its parser from waiting for the disk.
  await load(reader, PARTITION_METADATA);
  if (!syncs.blocksAcks && !hasTopicId(files, log.directory, topicId)) {
    restored.push(PARTITION_METADATA);
    writePartitionMetadata(files, log.directory, topicId);
    await syncFile(files, joinPath(log.directory, PARTITION_METADATA));
  }
  await load(reader, LEADER_EPOCH_CHECKPOINT);
  const { stored } = leaderEpochs;
  if (stored !== null && !hasEpochs(files, log.directory, stored, log.logStartOffset, Infinity)) {
    restored.push(LEADER_EPOCH_CHECKPOINT);
    leaderEpochs.markUnwritten();
    await syncs.leaderEpochs();
  }
  const { fileName } = integrity;
  const inventory = fileName === null ? null : await load(reader, fileName);
  if (inventory && fileName === integrity.fileName && inventoryName(inventory) !== fileName) {
    restored.push(fileName!);
    integrity.invalidate();
  }
  return [...restored, ...await removeCorruptSnapshots(reader), ...setAsideUnknownSegments(reader)];
}

/** A segment that has reappeared would overlap the log's own ones at the next start. */
function setAsideUnknownSegments(reader: SegmentReader): string[] {
  const { segments: { directory, baseOffsets }, environment: { files } } = reader.parts;
  reader.requireCurrent();
  const known = new Set(baseOffsets);
  const unknown = segmentBaseOffsets(files.list(directory).map(({ name }) => name))
    .filter((baseOffset) => !known.has(baseOffset));
  return unknown.map((baseOffset) => {
    const [log, ...indexes] = segmentPaths(directory, baseOffset);
    for (const path of indexes) files.remove(path);
    files.rename(log, joinPath(directory, SAVED_FILE_PREFIX + offsetFileName(baseOffset, "")));
    return offsetFileName(baseOffset, LOG_SUFFIX);
  });
}

/** A producer snapshot only shortens a replay, which can also start at an earlier one. */
async function removeCorruptSnapshots(reader: SegmentReader): Promise<string[]> {
  const { segments, environment: { files } } = reader.parts;
  const removed: string[] = [];
  reader.requireCurrent();
  for (const { name } of files.list(segments.directory)) {
    if (!name.endsWith(PRODUCER_SNAPSHOT_SUFFIX)) continue;
    const bytes = await load(reader, name);
    const path = joinPath(segments.directory, name);
    if (bytes === null || !files.exists(path)) continue;
    if (readIfIntact(() => readProducerSnapshot(files, path)) !== null) continue;
    files.remove(path);
    removed.push(name);
  }
  return removed;
}

/** Returns a file of the log, which is empty if it is missing, or null if it is too large. */
async function load(reader: SegmentReader, name: string): Promise<Uint8Array | null> {
  const { segments, environment: { files } } = reader.parts;
  await reader.pause(0);
  reader.requireCurrent();
  const path = joinPath(segments.directory, name);
  const size = files.status(path)?.size ?? 0;
  if (size > SMALL_FILE_BYTES_MAX) return null;
  const bytes = new Uint8Array(size);
  if (size > 0) await reader.readPath(bytes, 0, path, true);
  reader.requireCurrent();
  return bytes;
}
