/** A `TestLog` that has an inventory and can be repaired, like the logs of a broker (ADR 6). */
import type { FetchCopy } from "../integrity/repair_segment.ts";
import { verifySegment } from "../integrity/verify_log.ts";
import type { LogConfig } from "../log/log_config.ts";
import type { LogEnvironment } from "../log/log_environment.ts";
import type { Pause, SegmentReader } from "../log/segment_reader.ts";
import { offsetFileName } from "../segment/file_names.ts";
import type { Segment } from "../segment/segment.ts";
import type { SegmentIntegrity } from "../segment/segment_integrity.ts";
import { appendLayout, parseBatches } from "./log_layout.ts";
import { TestLog } from "./test_log.ts";

export const NO_PAUSE: Pause = () => Promise.resolve();

export const TIERED: Partial<LogConfig> = {
  remote: { copies: true, localRetentionMs: -1, localRetentionBytes: -1, lagMs: Infinity },
};

export class MonitoredLog extends TestLog {
  /** Creates a log whose records are fsynced and committed. See `log_layout.ts`. */
  static async of(layout: string, config?: Partial<LogConfig>): Promise<MonitoredLog> {
    const test = new MonitoredLog(config);
    test.files.syncDirectory("/");
    appendLayout(test, layout);
    test.log.raiseHighWatermark(await test.log.sync());
    await test.log.integrity!.saveDurably();
    return test;
  }

  override get environment(): LogEnvironment {
    return { ...super.environment, repairs: { check() {}, leaderEpochOf: () => undefined } };
  }

  segment(offset: number): Segment {
    return this.log.segments.locate(offset).segment;
  }

  file(offset: number, suffix: string): string {
    return this.path(offsetFileName(offset, suffix));
  }

  reader(offset: number): SegmentReader {
    return this.log.integrity!.readerOf(this.segment(offset), NO_PAUSE);
  }

  /** Verifies the segment that contains `offset`, and returns a reader for its repair. */
  async verified(offset: number): Promise<SegmentReader> {
    await verifySegment(this.reader(offset));
    return this.reader(offset);
  }

  /** Returns the base offsets of the segments in this state. */
  segmentsWith(state: keyof SegmentIntegrity): number[] {
    const { closed, active } = this.log.segments;
    return [...closed, active].filter((each) => each.integrity[state]).map((it) => it.baseOffset);
  }
}

/**
 * Returns one batch or gap of `layout` per call. No replica provides its corrupt batches.
 * @param lost The offsets for which all replicas have responded.
 */
export function copiesOf(layout: string, lost: readonly number[] = []): FetchCopy {
  return (offset, endOffset) => {
    const batch = parseBatches(layout).find(({ lastOffset }) => lastOffset >= offset);
    const gapEnd = Math.min(batch?.baseOffset ?? Infinity, endOffset);
    const copy = batch?.baseOffset === offset
      ? { batches: batch.isValid ? batch.bytes : null, nextOffset: batch.nextOffset }
      : { batches: new Uint8Array(0), nextOffset: gapEnd };
    if (offset >= endOffset) throw new RangeError(`Requested an empty range at offset ${offset}`);
    return Promise.resolve({ ...copy, isLost: lost.includes(offset) });
  };
}
