import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { CheckError } from "../report.ts";
import { checkOutput } from "./output_checker.ts";

/** Two records from each of two partitions, moved in three transactions. */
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

Deno.test("checkOutput: accepts records that were moved exactly once", () => {
  assertEquals(checkOutput(MOVED, [2, 2]), { records: 8, transactions: 3 });
});

Deno.test("checkOutput: rejects a missing, duplicate, reordered or misplaced record", () => {
  const assertRejected = (lines: readonly string[], message: string) =>
    assertThrows(() => checkOutput(lines, [2, 2]), CheckError, message);
  assertRejected(without("0 o 0 1 c 2"), '1 of 2 "o" records from partition 0');
  assertRejected([...MOVED, "0 o 0 1 c 2"], "is duplicated");
  assertRejected([...without("0 o 0 0 a 2"), "0 o 0 0 a 2"], "is too early");
  assertRejected([...without("0 o 0 1 c 2"), "1 o 0 1 c 2"], "wrong partition");
});

Deno.test("checkOutput: rejects a partial transaction even if every record is present", () => {
  const torn = MOVED.map((line) => line.replace("1 c 0 1 c 2", "1 c 0 1 d 2"));
  assertThrows(() => checkOutput(torn, [2, 2]), CheckError, "1 of 2 records of transaction c");
});
