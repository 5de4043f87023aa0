/**
 * Distinguishes a torn tail after a power failure from corruption, when valid batches follow an
 * invalid one (ADR 6). Pages reach the disk in any order, so an unwritten page leaves a hole of
 * zeros that written pages may follow. None of that data was fsynced or acknowledged, so the log
 * can be truncated at the hole.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../protocol/records/batch.ts";
import { checkBatches } from "../../storage/recovery/batch_check.ts";
import { findBatchFrom, hasUnwrittenPage } from "../../storage/recovery/find_batch.ts";
import type { BatchBytes } from "../../storage/segment/segment_scan.ts";

/**
 * Appended records are fsynced within this time, in milliseconds: a follower fsyncs before its next
 * fetch, and a leader fsyncs immediately. If the batches after a hole span more than this, the hole
 * had already been fsynced.
 */
const UNSYNCED_MS_MAX = 10_000;

const PAGE_BYTES = 4096;

/** Fewer zeros at the start of a batch may be part of its base offset. */
const ZEROS_MIN = 8;

export interface GapContext {
  /** The log was fsynced up to this offset, if that is known. */
  readonly syncedOffset: number | undefined;
  /** Whether the next valid batch is in a later segment, which may have reached the disk first. */
  readonly isAtSegmentEnd: boolean;
}

/** The byte position and offset of the first invalid batch. */
export interface Gap {
  readonly position: number;
  readonly nextOffset: number;
}

/**
 * Whether the log can be truncated at a gap in the first segment, even though valid batches follow.
 */
export function isTornTail(
  files: FileSystem,
  segments: readonly string[],
  gap: Gap,
  { syncedOffset, isAtSegmentEnd }: GapContext,
): boolean {
  if (gap.nextOffset < (syncedOffset ?? 0)) return false;
  const needsHole = syncedOffset === undefined || !isAtSegmentEnd;
  let [firstMs, lastMs] = [Infinity, -Infinity];
  for (const [i, path] of segments.entries()) {
    const file = files.openRead(path);
    try {
      const bytes = { size: file.size(), readInto: file.readAt.bind(file) };
      const valid = validBatches(bytes, i === 0 ? gap.position : 0, gap.nextOffset);
      if (i === 0 && needsHole && !hasHole(bytes, gap, valid[0]?.position ?? bytes.size)) {
        return false;
      }
      for (const { appendedMs } of valid) {
        firstMs = Math.min(firstMs, appendedMs);
        lastMs = Math.max(lastMs, appendedMs);
      }
    } finally {
      file.close();
    }
  }
  return lastMs - firstMs <= UNSYNCED_MS_MAX;
}

function hasHole(bytes: BatchBytes, gap: Gap, end: number): boolean {
  // The page with the last fsynced batch keeps its old content, which ends in zeros.
  const rest = new Uint8Array(PAGE_BYTES - gap.position % PAGE_BYTES);
  const isRestZero = bytes.readInto(rest, gap.position) === rest.length &&
    rest.every((byte) => byte === 0);
  if (isRestZero && rest.length >= ZEROS_MIN) return true;
  const { fault } = checkBatches(bytes, { ...gap, offsetLimit: Infinity }, () => {});
  return fault !== null && hasUnwrittenPage(bytes, fault, end);
}

/** Returns all valid batches at or after both the position `from` and `nextOffset`. */
function validBatches(bytes: BatchBytes, from: number, nextOffset: number) {
  const found: { position: number; appendedMs: number }[] = [];
  const header = new Uint8Array(BATCH_HEADER_BYTES);
  for (let at = from;;) {
    const limits = { nextOffset, offsetLimit: Infinity, onProgress() {} };
    const next = findBatchFrom(bytes, at, limits);
    if (next === null) return found;
    bytes.readInto(header, next.position);
    const { size, maxTimestamp, nextOffset: after } = new BatchView(header);
    found.push({ position: next.position, appendedMs: maxTimestamp });
    at = next.position + size;
    nextOffset = after;
  }
}
