import { assertThrows } from "../../../../lib/testing/assert.ts";
import { CheckError } from "../../report.ts";
import { checkMatches, checkTables, checkTotals, checkWindows, type Row } from "./checker.ts";

const row = <V>(key: string, value: V, timestamp = 0): Row<V> => ({
  partition: 0,
  timestamp,
  key,
  value,
});

/** The third payment is late, and the last one's window stays open. */
const PAYMENTS = [0, 600, 1, 1_200].map((timestamp, id) =>
  row("sender", { id, account: "a", cents: 10 }, timestamp)
);

function assertDetectsFaults<V>(
  check: (rows: Row<V>[]) => void,
  rows: Row<V>[],
  ...bad: Row<V>[][]
) {
  check(rows);
  const lost = rows.map((_, i) => rows.toSpliced(i, 1));
  const duplicated = rows.map((each, i) => rows.toSpliced(i, 0, each));
  for (const faulty of [...lost, ...duplicated, ...bad]) {
    assertThrows(() => check(faulty), CheckError);
  }
}

Deno.test("checkTotals: a lost, repeated, reordered or miscounted update fails", () => {
  const totals = (ids: number[], cents = 10) =>
    ids.map((lastId, i) => row("a", { count: i + 1, cents: cents * (i + 1), lastId }));
  assertDetectsFaults(
    (rows) => checkTotals(PAYMENTS, rows),
    totals([0, 1, 2, 3]),
    totals([0, 2, 1, 3]),
    totals([0, 1, 1, 2, 3]),
    totals([0, 1, 2, 3], 20),
  );
});

Deno.test("checkWindows: a lost, repeated, reordered, early or late result fails", () => {
  const sum = (start: number, cents = 10) => row("sender", { start, cents });
  assertDetectsFaults(
    (rows) => checkWindows(PAYMENTS, rows),
    [sum(0), sum(500)],
    [sum(500), sum(0)],
    [sum(0), sum(500), sum(1_000)],
    [sum(0, 20), sum(500)],
  );
});

Deno.test("checkMatches: a lost, repeated or mismatched result fails", () => {
  const matches = (shift: number) =>
    PAYMENTS.map(({ key, value: { id } }) => row<[number, number]>(key, [id, id + shift]));
  assertDetectsFaults((rows) => checkMatches(PAYMENTS, rows), matches(0), matches(1));
});

Deno.test("checkTables: only the final rows must be equal", () => {
  const expected = [row("a", 1), row("b", 1), row("a", 2), row("b", null)];
  checkTables([row("a", 2)], expected);
  for (const faulty of [[], [row("a", 2), row("a", 1)], [row("a", 2), row("b", 1)]]) {
    assertThrows(() => checkTables(faulty, expected), CheckError);
  }
});
