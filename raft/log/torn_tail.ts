/**
 * Tells what a power loss leaves at the end of the metadata log from damage, where right batches follow (ADR 6).
 * Pages reach the disk in any order: one that was never written is a hole of zeros, and what lies behind it may
 * be there. None of that was synced, so nobody was told that it is committed, and the log can end at the hole.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../protocol/records/batch.ts";
import { checkBatches } from "../../storage/recovery/batch_check.ts";
import { findBatchFrom, lacksPage } from "../../storage/recovery/find_batch.ts";
import type { BatchBytes } from "../../storage/segment/segment_scan.ts";

/**
 * Within this time what is appended is synced, in milliseconds, as a follower asks for more only then and a
 * leader syncs at once. Where so much later something was appended behind the hole, that was there before.
 */
const UNSYNCED_MS_MAX = 10_000;

/** Where the first batch stands that is not right, by offset and byte. */
export interface Gap {
  readonly position: number;
  readonly nextOffset: number;
}

/** Whether the log may end at a gap in the first of these segments, though right batches follow. */
export function isLostEnd(files: FileSystem, segments: readonly string[], gap: Gap): boolean {
  const times: number[] = [];
  for (const [i, path] of segments.entries()) {
    const file = files.openRead(path);
    try {
      const bytes = { size: file.size(), readInto: file.readAt.bind(file) };
      const right = rightBatches(bytes, i === 0 ? gap.position : 0, gap.nextOffset);
      if (i === 0 && !hasHole(bytes, gap, right[0]?.position ?? bytes.size)) return false;
      times.push(...right.map(({ appendedMs }) => appendedMs));
    } finally {
      file.close();
    }
  }
  return Math.max(...times) - Math.min(...times) <= UNSYNCED_MS_MAX;
}

function hasHole(bytes: BatchBytes, gap: Gap, end: number): boolean {
  const { fault } = checkBatches(bytes, { ...gap, offsetLimit: Infinity }, () => {});
  return fault !== null && lacksPage(bytes, fault, end);
}

/** All batches that are right, from a position on, with offsets from `nextOffset` on. */
function rightBatches(bytes: BatchBytes, from: number, nextOffset: number) {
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
