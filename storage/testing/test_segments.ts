/** The segments of a log on an in-memory disk, with an owner that records its calls. */
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig } from "../log/log_config.ts";
import {
  LogSegments,
  type SegmentEnvironment,
  type SegmentOwner,
} from "../segment/log_segments.ts";
import { OpenFiles } from "../segment/open_files.ts";
import type { Segment } from "../segment/segment.ts";
import type { DamagedRange } from "../segment/segment_integrity.ts";
import { TailCache } from "../segment/tail_cache.ts";
import { batchOfSize } from "./batches.ts";
import { BATCH } from "./segmented_log.ts";
import { TEST_DIRECTORY } from "./test_log.ts";

const PLAIN_BATCH = batchOfSize(BATCH, 1000);

/** Returns a copy of a batch, at `offset` and in leader epoch 0. */
export function batchAt(offset: number, bytes = PLAIN_BATCH): BatchView {
  return Object.assign(new BatchView(bytes.slice()), { baseOffset: offset, leaderEpoch: 0 });
}

/** Appends and indexes a batch, without flushing it. */
export function appendTo(segment: Segment, offset: number, bytes?: Uint8Array): void {
  const batch = batchAt(offset, bytes);
  segment.append(batch.bytes);
  segment.indexBatch(batch, segment.size - batch.size);
}

/** Returns the range of these offsets in a segment that starts at offset 0 and has no gaps. */
export function rangeOf(firstOffset: number, nextOffset = firstOffset + 1): DamagedRange {
  return { position: firstOffset * BATCH, end: nextOffset * BATCH, firstOffset, nextOffset };
}

export class TestSegments implements SegmentOwner {
  readonly clock = new ManualClock(5000);
  readonly files = new MemoryFiles(() => this.clock.now());
  readonly openFiles = new OpenFiles(this.files, 100);
  readonly tail = new TailCache(1 << 20);
  readonly segments: LogSegments;
  readonly calls: string[] = [];
  epoch = 0;

  /** @param layout The offsets of each segment's batches, by base offset. */
  constructor(
    layout: Record<number, number[]> = { 0: [0, 1, 2] },
    config: Partial<LogConfig> = {},
    overrides: Partial<SegmentEnvironment> = {},
  ) {
    this.files.createDirectory(TEST_DIRECTORY);
    const environment = { ...this, random: new SeededRandom(1), ...overrides };
    this.segments = new LogSegments(environment, TEST_DIRECTORY, {
      ...DEFAULT_LOG_CONFIG,
      ...config,
    });
    this.segments.owner = this;
    for (const [baseOffset, offsets] of Object.entries(layout)) {
      this.segments.add(this.write(Number(baseOffset), offsets));
    }
  }

  get segment(): Segment {
    return this.segments.first;
  }

  /** Writes the files of a segment, and leaves nothing in the tail cache. */
  write(baseOffset: number, offsets: readonly number[], suffix = ""): Segment {
    const segment = this.segments.newSegment(baseOffset, suffix).create();
    for (const offset of offsets) appendTo(segment, offset);
    segment.finalize();
    segment.releaseTail();
    return segment;
  }

  onSuspect(): void {
    this.calls.push("suspect");
  }

  invalidate({ addsGaps, deletes }: Parameters<SegmentOwner["invalidate"]>[0] = {}): void {
    this.calls.push(addsGaps ? "gaps" : deletes ? `delete ${deletes.baseOffset}` : "change");
  }

  epochAt(): number {
    return this.epoch;
  }
}
