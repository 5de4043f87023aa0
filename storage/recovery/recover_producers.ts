/** Rebuilds a log's producer state from its latest snapshot. */
import type { Steps } from "../../lib/async/steps.ts";
import type { ProducerState } from "../producer/producer_state.ts";
import type { Segment } from "../segment/segment.ts";
import { intactBatches } from "../segment/segment_scan.ts";

/** Replays batches from the producer snapshot up to the log end offset. */
export function replayProducers(
  segments: readonly Segment[],
  producers: ProducerState,
  logEndOffset: number,
  onBatch: () => void,
): void {
  for (const _ of replayInSteps(segments, producers, logEndOffset)) onBatch();
}

/** Like `replayProducers`, but yields before each batch. */
export function* replayInSteps(
  segments: readonly Segment[],
  producers: ProducerState,
  logEndOffset: number,
): Steps<void> {
  for (const [i, segment] of segments.entries()) {
    if (producers.endOffset >= logEndOffset) break;
    const nextBase = segments[i + 1]?.baseOffset ?? Infinity;
    if (segment.size === 0 || nextBase <= producers.endOffset) continue;
    const from = segment.indexes.lookup(producers.endOffset).position;
    for (const { batch } of intactBatches(segment, from)) {
      yield;
      if (batch.lastOffset >= producers.endOffset) producers.update(batch);
    }
  }
  producers.endOffset = logEndOffset;
}
