import { concatenate } from "../../lib/bytes.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { batchOf } from "../../tests/support/wire_records.ts";
import type { FetchedBatches } from "../../client/consumer/fetch.ts";
import { selectRecords } from "./record_selection.ts";

/** Compaction has removed offsets 2 to 9. */
const COMPACTED: FetchedBatches = {
  bytes: concatenate([batchOf(["a", "b"]), batchOf(["c", "d"], { baseOffset: 10 })]),
  aborted: [],
  highWatermark: 12,
  lastStableOffset: 12,
  logStartOffset: 0,
};

function select(offset: number, end: number, max = Infinity) {
  const at = { topic: "t", partition: 0, offset };
  const batches = [...selectRecords(at, COMPACTED, end, { max, isolation: "committed" })];
  const { nextOffset, isEnded } = batches.at(-1)!;
  return [
    batches.flatMap(({ records }) => records.map((each) => each.offset)),
    nextOffset,
    isEnded,
  ];
}

Deno.test("selectRecords: an end offset that compaction removed still ends the partition", () => {
  assertEquals(select(0, 5), [[0, 1], 5, true]);
  assertEquals(select(3, 5), [[], 5, true]);
});

Deno.test("selectRecords: a limit inside a batch leaves the position at the first omitted record", () => {
  assertEquals(select(1, Infinity, 2), [[1, 10], 11, false]);
  assertEquals(select(0, 11), [[0, 1, 10], 11, true]);
  assertEquals(select(0, Infinity), [[0, 1, 10, 11], 12, false]);
});
