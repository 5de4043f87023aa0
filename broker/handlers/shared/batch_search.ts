/** Searches the batches of a timestamp lookup without letting a large one block the event loop. */
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import {
  type BatchSearch,
  findRecord,
  type TimestampedOffset,
} from "../../../storage/segment/segment_scan.ts";
import { type BatchPool, decompressIfSmall } from "../../produce/pool/batch_pool.ts";

/** A lookup has reached a large batch. It must be repeated once `done` has resolved. */
export class SearchPendingError extends KafkaError {
  override name = "SearchPendingError";

  constructor(readonly done: Promise<unknown>) {
    super("REQUEST_TIMED_OUT", "A batch must be decompressed first");
  }
}

type Outcome = { readonly found: TimestampedOffset | null } | { readonly error: unknown };

/** Returns the search for all attempts of one lookup. It throws `SearchPendingError`. */
export function nonblockingSearch(
  { batchPool, scheduler }: { readonly batchPool: BatchPool; readonly scheduler: Scheduler },
): BatchSearch {
  const outcomes = new Map<string, Outcome>();
  return (batch, test) => {
    // The log may be truncated between attempts, so the offset alone does not identify a batch.
    const key = `${batch.baseOffset} ${batch.leaderEpoch}`;
    const outcome = outcomes.get(key);
    if (outcome === undefined) {
      const small = decompressIfSmall(batch);
      if (small !== null) return runToCompletion(findRecord(small, test));
    } else {
      if ("error" in outcome) throw outcome.error;
      // The log start offset may have moved past the record.
      const { found } = outcome;
      if (found === null || test(found.timestamp, found.offset)) return found;
    }
    const done = batchPool
      .withDecompressed(batch, (large) => scheduler.runLater(findRecord(large, test)))
      .then((found) => outcomes.set(key, { found }), (error) => outcomes.set(key, { error }));
    throw new SearchPendingError(done);
  };
}
