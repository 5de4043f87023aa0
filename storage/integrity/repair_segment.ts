/** Rebuilds a closed segment from its intact batches and those of other replicas (ADR 6). */
import { joinPath } from "../../lib/fs/files.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { savedRangeName } from "../recovery/corruption.ts";
import { isZero } from "../recovery/find_batch.ts";
import { CorruptIndexError } from "../segment/index_entries.ts";
import type { DamagedRange } from "../segment/segment_integrity.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";
import { CHUNK_BYTES, type SegmentReader } from "../log/segment_reader.ts";
import { SegmentWriter } from "./segment_writer.ts";

/** What the other replicas have, from a requested offset up to `nextOffset`. */
export interface Copy {
  readonly nextOffset: number;
  /** Verified batches, which are empty for a gap. Null if no replica has provided the records. */
  readonly batches: Uint8Array | null;
  /** Whether every replica has responded, and none has the records. */
  readonly isLost: boolean;
}

/** Fetches the start of a range of offsets. It always makes progress. */
export type FetchCopy = (offset: number, endOffset: number) => Promise<Copy>;

/** Replaces the damaged ranges that other replicas have. The remaining ones stay damaged. */
export async function repairSegment(reader: SegmentReader, fetchCopy: FetchCopy): Promise<void> {
  const { parts, segment, segment: { integrity }, endOffset } = reader;
  const { damage, knownDigest } = integrity;
  // An unreadable range may become readable again, so it is replaced only by something better.
  if (damage.length > 0 && !reader.isDetached && !await isAnyAvailable(reader, fetchCopy)) return;
  const writer = new SegmentWriter(parts, segment);
  const copyLocal = (from: number, to: number) =>
    reader.scanIntact(from, to, (batch) => writer.append(batch), () => writer.flush());
  try {
    let isUncompacted = damage.length === 0 || segment.baseOffset >= parts.segments.contiguousFrom;
    let position = 0;
    for (const range of damage) {
      await copyLocal(position, range.position);
      const { hasGaps, missing } = await copyRange(reader, writer, range.nextOffset, fetchCopy);
      isUncompacted &&= !hasGaps;
      // The gaps of a compacted log are deleted keys, which must not be kept either.
      const isIncomplete = missing !== null || (hasGaps && !parts.segments.config.compact);
      if (isIncomplete) await saveRange(reader, range);
      position = range.end;
    }
    await copyLocal(position, segment.size);
    await writer.finish(endOffset, await abortedIn(reader));
    reader.requireCurrent();
    const isSame = knownDigest === null
      ? writer.size === segment.size
      : writer.digest === knownDigest;
    if (parts.segments.config.compact && !isUncompacted && !isSame) {
      await requireCopy(reader);
      parts.purges.record(endOffset);
    }
    writer.swap();
  } finally {
    await writer.discard();
  }
}

/** One replica may have removed a tombstone or marker that another one's records still need. */
async function requireCopy(reader: SegmentReader): Promise<void> {
  const { segments, integrity } = reader.parts;
  const compactedEnd = Math.max(reader.endOffset, segments.contiguousFrom);
  for (const each of segments.closed) {
    if (each.baseOffset < compactedEnd) each.integrity.setNeedsCopy(true);
  }
  await integrity!.saveDurably();
  reader.requireCurrent();
}

/** Replaces an intact segment with the other replicas' version, or keeps it if none is complete. */
export async function copySegment(reader: SegmentReader, fetchCopy: FetchCopy): Promise<void> {
  const { parts, segment, endOffset } = reader;
  const writer = new SegmentWriter(parts, segment);
  try {
    const { missing } = await copyRange(reader, writer, endOffset, fetchCopy);
    if (missing !== null) return segment.integrity.setNeedsCopy(!missing.isLost);
    await writer.finish(endOffset, await abortedIn(reader));
    reader.requireCurrent();
    parts.purges.onReplaced(endOffset);
    for (const { integrity } of writer.swap()) {
      integrity.setNeedsCopy(false);
      integrity.setNeedsTransactions(true);
    }
  } finally {
    await writer.discard();
  }
}

/** Whether a rewrite would reduce the damage. If not, records whether the damage is final. */
async function isAnyAvailable({ segment }: SegmentReader, fetchCopy: FetchCopy): Promise<boolean> {
  let isLost = true;
  for (const { firstOffset, nextOffset } of segment.integrity.damage) {
    if (firstOffset >= nextOffset) return true;
    for (let offset = firstOffset; offset < nextOffset;) {
      const copy = await fetchCopy(offset, nextOffset);
      if (copy.batches !== null) return true;
      isLost &&= copy.isLost;
      offset = copy.nextOffset;
    }
  }
  segment.integrity.onUnavailable(isLost);
  return false;
}

/** Appends the other replicas' batches up to `endOffset`. */
async function copyRange(
  reader: SegmentReader,
  writer: SegmentWriter,
  endOffset: number,
  fetchCopy: FetchCopy,
): Promise<{ hasGaps: boolean; missing: Copy | null }> {
  const { leaderEpochs, syncs, offsets } = reader.parts;
  let hasGaps = false;
  let missing: Copy | null = null;
  for (let offset = writer.nextOffset; offset < endOffset;) {
    const copy = await fetchCopy(offset, endOffset);
    reader.requireCurrent();
    if (copy.batches === null) {
      missing ??= copy;
      writer.appendMissing(copy.nextOffset);
    } else {
      let records = 0;
      for (const batch of batchesOf(copy.batches)) {
        writer.append(batch);
        records += batch.recordCount;
        const start = Math.max(batch.baseOffset, offsets.logStartOffset);
        if (!leaderEpochs.insert(batch.leaderEpoch, start)) continue;
        reader.parts.integrity!.invalidate();
        await syncs.leaderEpochs();
        reader.requireCurrent();
      }
      hasGaps ||= records < copy.nextOffset - offset;
    }
    await writer.flush();
    offset = copy.nextOffset;
  }
  return { hasGaps, missing };
}

/** Returns the entries of the transaction index, or marks it to be rebuilt. */
async function abortedIn({ parts, segment }: SegmentReader): Promise<AbortedTransaction[]> {
  try {
    return await parts.segments.newRead().run(() => {
      const found: AbortedTransaction[] = [];
      segment.transactionIndex.collect(0, Infinity, found);
      return found;
    });
  } catch (error) {
    if (!(error instanceof CorruptIndexError)) throw error;
    segment.integrity.setNeedsTransactions(true);
    return [];
  }
}

/** Keeps corrupt bytes that no replica has replaced, as `log repair` does. Chunks of zeros are omitted. */
async function saveRange(reader: SegmentReader, range: DamagedRange): Promise<void> {
  const { parts: { segments, integrity, environment: { files } }, segment } = reader;
  const name = savedRangeName(segment.baseOffset, range);
  const { position, end } = range;
  for (let at = position; at < end; at += CHUNK_BYTES) {
    const bytes = await reader.read(at, Math.min(CHUNK_BYTES, end - at));
    if (isZero(bytes)) continue;
    integrity!.onSaved(name);
    const file = files.openWrite(joinPath(segments.directory, name));
    try {
      file.writeAt(bytes, at - position);
      await file.syncData();
    } finally {
      file.close();
    }
  }
}
