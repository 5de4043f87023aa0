/** Generated logs with transactions, tombstones and compaction, served in small responses. */
import { concatenate } from "../../../lib/bytes.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { endTxnMarkerBatch } from "../../../protocol/records/end_txn_marker.ts";
import type { Log } from "../logs/scan.ts";

export interface Entry {
  readonly offset: number;
  readonly key: string;
  readonly value: string | null;
  /** The marker of a transaction has the next offset. */
  readonly outcome: "plain" | "committed" | "aborted";
}

export const histories = fc.array(
  fc.record({
    key: fc.constantFrom("a", "b", "c", "d", "", "long".repeat(10), "long".repeat(11)),
    value: fc.constantFrom("x", "y", "", null),
    outcome: fc.constantFrom<Entry["outcome"]>("plain", "committed", "aborted"),
  }),
  { minLength: 1, maxLength: 25, size: "max" },
).map((entries): Entry[] => entries.map((entry, i) => ({ ...entry, offset: 2 * i })));

export const isCommitted = ({ outcome }: Entry): boolean => outcome !== "aborted";

/** Removes obsolete and aborted records below `cleanedTo`, and tombstones below both offsets. */
export function compact(entries: readonly Entry[], cleanedTo: number, horizon: number): Entry[] {
  const cleaned = entries.filter((entry) => isCommitted(entry) && entry.offset < cleanedTo);
  const latest = new Map(cleaned.map(({ key, offset }) => [key, offset]));
  return entries.filter(({ key, value, offset }) =>
    offset >= cleanedTo || (latest.get(key) === offset && (value !== null || offset >= horizon))
  );
}

function marker(offset: number, committed: boolean): BatchView {
  const batch = new BatchView(
    endTxnMarkerBatch({ committed, coordinatorEpoch: 0, timestamp: 1 }, 7, 0),
  );
  batch.baseOffset = offset;
  return batch;
}

function batchesFor({ offset, key, value, outcome }: Entry, leaderEpoch: number): BatchView[] {
  const transactional = outcome !== "plain";
  const batch = new BatchView(buildBatch(
    [{ asciiKey: key, asciiValue: value ?? undefined, timestamp: offset }],
    { baseOffset: offset, leaderEpoch, transactional, producerId: 7, producerEpoch: 0 },
  ));
  return transactional ? [batch, marker(offset + 1, outcome === "committed")] : [batch];
}

/** Every log ends with a marker before this offset, as a real log retains its last batch. */
export const LOG_END = 60;

export function modelLog(entries: readonly Entry[], batchesPerFetch: number, leaderEpoch = 0): Log {
  const batches = [
    ...entries.flatMap((each) => batchesFor(each, leaderEpoch)),
    marker(LOG_END - 1, true),
  ];
  return (from, isolation) => {
    const served = batches.filter(({ nextOffset }) => nextOffset > from).slice(0, batchesPerFetch);
    const aborted = entries
      .filter((each) => isolation === "committed" && !isCommitted(each) && each.offset + 1 >= from)
      .map(({ offset }) => ({ producerId: 7, firstOffset: offset }));
    const bytes = concatenate(served.map(({ bytes }) => bytes));
    const offsets = { logStartOffset: 0, lastStableOffset: LOG_END, highWatermark: LOG_END };
    return Promise.resolve({ bytes, aborted, ...offsets });
  };
}
