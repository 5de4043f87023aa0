/** The leader epochs of fetched offsets. They outlast the batches, because any delivered record can be committed. */
import { batchesOf } from "../../protocol/records/read.ts";

/** Each leader election adds one range. */
const RANGES_MAX = 1_000;

export class EpochRanges {
  private readonly ranges: { readonly start: number; end: number; readonly epoch: number }[] = [];

  /** `end` is exclusive. A later range overrides an earlier one. */
  add(start: number, end: number, epoch: number): void {
    const last = this.ranges.at(-1);
    if (last?.epoch === epoch && last.start <= start) last.end = end;
    else if (this.ranges.push({ start, end, epoch }) > RANGES_MAX) this.ranges.shift();
  }

  /** Adds the response for `offset`. Offsets that compaction has removed count toward the next batch. */
  addBatches(bytes: Uint8Array, offset: number): void {
    for (const { nextOffset, leaderEpoch } of batchesOf(bytes)) {
      if (this.before(nextOffset) !== leaderEpoch) this.add(offset, nextOffset, leaderEpoch);
      offset = nextOffset;
    }
  }

  /** Returns the epoch of the offset before `position`, or -1 if it is unknown. */
  before(position: number): number {
    return this.ranges.findLast(({ start, end }) => start < position && position <= end)?.epoch ??
      -1;
  }
}
