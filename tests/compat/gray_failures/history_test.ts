import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { CheckError } from "../report.ts";
import { longestGapMs, PARTITIONS, requireStored, stalledPartitions } from "./history.ts";

const writesAt = (sentMs: number, acknowledgedMs = sentMs) =>
  PARTITIONS.map((partition) => ({ partition, offset: 7, key: partition, sentMs, acknowledgedMs }));

Deno.test("stalledPartitions() ignores late acknowledgments of earlier records", () => {
  assertEquals(stalledPartitions([...writesAt(10, 30), ...writesAt(30).slice(1)], 20), [0]);
  assertEquals(stalledPartitions([], 0), [...PARTITIONS]);
});

Deno.test("longestGapMs() finds one partition's gap at the start, in the middle or at the end", () => {
  const times = [10, 20, 30];
  for (const missed of times) {
    const writes = times.flatMap((ms) => writesAt(ms).slice(ms === missed ? 1 : 0));
    assertEquals(longestGapMs(writes, 0, 40), 20);
  }
});

Deno.test("requireStored() rejects a lost or moved record, and counts duplicates", () => {
  const writes = writesAt(0);
  const [first, ...rest] = writes;
  assertEquals(requireStored(rest, writes), 0);
  const moved = { ...first, offset: 8 };
  assertEquals(requireStored(writes, [...writes, moved]), 1);
  for (const found of [[], [moved], [{ ...first, partition: 1 }]]) {
    assertThrows(() => requireStored(writes, [...found, ...rest]), CheckError);
  }
});
