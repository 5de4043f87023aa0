import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { CheckError } from "../report.ts";
import { judgeOutput } from "./judge.ts";

/** Two records of each of two partitions, moved in three transactions. */
const MOVED = [
  "0 o 0 0 a 2",
  "1 c 0 0 a 2",
  "1 o 1 0 b 4",
  "0 c 1 0 b 4",
  "1 o 1 1 b 4",
  "0 c 1 1 b 4",
  "0 o 0 1 c 2",
  "1 c 0 1 c 2",
];

const without = (line: string) => MOVED.filter((each) => each !== line);

Deno.test("records that were moved exactly once are found to be", () => {
  assertEquals(judgeOutput(MOVED, [2, 2]), { records: 8, transactions: 3 });
});

Deno.test("a record that is missing, there twice, or out of order is found", () => {
  const refused = (lines: readonly string[], message: string) =>
    assertThrows(() => judgeOutput(lines, [2, 2]), CheckError, message);
  refused(without("0 o 0 1 c 2"), "1 of 2 o of 0");
  refused([...MOVED, "0 o 0 1 c 2"], "is there twice");
  refused([...without("0 o 0 0 a 2"), "0 o 0 0 a 2"], "comes too early");
  refused([...without("0 o 0 1 c 2"), "1 o 0 1 c 2"], "another partition");
});

Deno.test("half a transaction is found, though every record is there", () => {
  const torn = MOVED.map((line) => line.replace("1 c 0 1 c 2", "1 c 0 1 d 2"));
  assertThrows(() => judgeOutput(torn, [2, 2]), CheckError, "1 of 2 records of transaction c");
});
