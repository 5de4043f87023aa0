/** Checks that the indexes of closed segments match their batches. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { getInt64 } from "../../../protocol/records/batch.ts";
import { batchesOf } from "../../../protocol/records/read.ts";
import type { Segment } from "../../segment/segment.ts";
import type { LogUnderTest } from "./log_checks.ts";

interface StoredBatch {
  readonly position: number;
  readonly lastOffset: number;
  readonly maxTimestamp: number;
}

export function checkSegmentFiles(checked: LogUnderTest): void {
  for (const segment of checked.log.segments.closed) checkSegment(segment, checked);
}

function checkSegment(segment: Segment, { files }: LogUnderTest): void {
  const [logPath, indexPath, timeIndexPath] = segment.paths;
  const bytes = files.readFile(logPath);
  const batches = [...batchesOf(bytes)].map((
    { at, lastOffset, recordsMaxTimestamp: maxTimestamp },
  ) => ({
    position: at,
    lastOffset,
    maxTimestamp,
  }));
  assertEquals(bytes.length, segment.size, `the size of ${logPath}`);
  checkOffsetIndex(files.readFile(indexPath), segment, batches);
  checkTimeIndex(files.readFile(timeIndexPath), segment, batches);
}

function checkOffsetIndex(
  bytes: Uint8Array,
  { baseOffset, paths }: Segment,
  batches: readonly StoredBatch[],
): void {
  assertEquals(bytes.length % 8, 0, `${paths[1]} has no partial entry`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at < bytes.length; at += 8) {
    const offset = baseOffset + view.getInt32(at);
    const batch = batches.find(({ position }) => position === view.getInt32(at + 4));
    assertEquals(batch?.lastOffset, offset, `entry ${at / 8} of ${paths[1]}`);
    const follows = at === 0 || view.getInt32(at) > view.getInt32(at - 8);
    assert(follows, `entry ${at / 8} of ${paths[1]} is in order`);
  }
}

function checkTimeIndex(
  bytes: Uint8Array,
  { baseOffset, paths }: Segment,
  batches: readonly StoredBatch[],
): void {
  assertEquals(bytes.length % 12, 0, `${paths[2]} has no partial entry`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let last = -1;
  for (let at = 0; at < bytes.length; at += 12) {
    const timestamp = getInt64(view, at);
    const offset = baseOffset + view.getInt32(at + 8);
    const label = `entry ${at / 12} of ${paths[2]}`;
    const batch = batches.find(({ lastOffset }) => lastOffset === offset);
    assertEquals(batch?.maxTimestamp, timestamp, label);
    assert(timestamp > last, `${label} is in order`);
    const isLargest = batches.every((each) =>
      each.lastOffset > offset || each.maxTimestamp <= timestamp
    );
    assert(isLargest, `${label} has the max timestamp up to its offset`);
    last = timestamp;
  }
  const largest = Math.max(-1, ...batches.map(({ maxTimestamp }) => maxTimestamp));
  assertEquals(last, largest, `the last entry of ${paths[2]}`);
}
