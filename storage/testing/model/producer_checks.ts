/** Checks that a log's producer state matches the batches in the model. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import type { ProducerEntry } from "../../producer/producer_entry.ts";
import type { LogUnderTest } from "./log_checks.ts";
import { type ModelBatch, PRODUCER_EXPIRATION_MS } from "./model_log.ts";

export function checkProducers({ log, model, nowMs }: LogUnderTest): void {
  const entries = log.producerState.entries;
  const ids = new Set([
    ...entries.keys(),
    ...model.batches.flatMap(({ producer }) => producer?.id ?? []),
  ]);
  for (const id of ids) {
    const written = model.batchesOf(id);
    const last = written.findLast((batch) => !batch.isLost && !batch.mayBeMissing);
    const entry = entries.get(id);
    if (entry !== undefined) checkEntry(id, entry, written, last);
    else if (last !== undefined) {
      const mayBeEvicted = last.baseOffset < log.logStartOffset || last.wasDeleted ||
        nowMs - last.maxTimestamp >= PRODUCER_EXPIRATION_MS;
      assert(mayBeEvicted, `producer ${id} is missing despite its batch at ${last.baseOffset}`);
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
  assert(isLast, `producer ${id} retains its last batch, at ${last?.baseOffset}`);
}
