/** What a log knows of its producers: what the batches say that they wrote. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import type { ProducerEntry } from "../../producer/producer_entry.ts";
import type { CheckedLog } from "./log_checks.ts";
import { type ModelBatch, PRODUCER_EXPIRATION_MS } from "./model_log.ts";

export function checkProducers({ log, model, nowMs }: CheckedLog): void {
  const known = log.producerState.entries;
  const ids = new Set([
    ...known.keys(),
    ...model.batches.flatMap(({ producer }) => producer?.id ?? []),
  ]);
  for (const id of ids) {
    const written = model.batchesOf(id);
    const last = written.findLast((batch) => !batch.isLost && !batch.isForgiven);
    const entry = known.get(id);
    if (entry !== undefined) checkEntry(id, entry, written, last);
    else if (last !== undefined) {
      const mayBeForgotten = last.baseOffset < log.logStartOffset ||
        nowMs - last.maxTimestamp >= PRODUCER_EXPIRATION_MS;
      assert(mayBeForgotten, `producer ${id} is known by its batch at ${last.baseOffset}`);
    }
  }
}

function checkEntry(
  id: number,
  { epoch, batches }: ProducerEntry,
  written: readonly ModelBatch[],
  last: ModelBatch | undefined,
): void {
  assert(batches.length > 0 && batches.length <= 5, `producer ${id} has ${batches.length} batches`);
  let previous = -1;
  for (const { firstOffset, lastOffset, firstSequence, lastSequence, timestamp } of batches) {
    const batch = written.find(({ baseOffset }) => baseOffset === firstOffset);
    assertEquals(
      [lastOffset, epoch, firstSequence, lastSequence, timestamp],
      [
        batch?.lastOffset,
        batch?.producer?.epoch,
        batch?.producer?.firstSequence,
        batch?.producer?.lastSequence,
        batch?.maxTimestamp,
      ],
      `the batch of producer ${id} at ${firstOffset}`,
    );
    assert(firstOffset > previous, `batches of producer ${id} are in order`);
    previous = firstOffset;
  }
  const isLast = last === undefined || previous >= last.baseOffset;
  assert(isLast, `the last batch of producer ${id} is known, at ${last?.baseOffset}`);
}
