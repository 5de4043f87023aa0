/** Compares the application's output with its input. It shares no code with the library's operators. */
import { requireTrue } from "../../report.ts";
import { type Payment, type Total, WINDOW_MS, type WindowSum } from "./topology.ts";

/** The rows of a partition are in offset order. */
export interface Row<V> {
  readonly partition: number;
  readonly timestamp: number;
  readonly key: string;
  readonly value: V;
}

type Payments = readonly Row<Payment>[];

/** Each payment must update its account's total exactly once, in the order of its partition. */
export function checkTotals(payments: Payments, totals: readonly Row<Total>[]): string {
  const pending = new Map(payments.map((payment) => [payment.value.id, payment]));
  const latest = new Map<string, Total>();
  const lastIds = new Map<string, number>();
  for (const { key, value } of totals) {
    const update = `update ${JSON.stringify(value)} of ${key}`;
    const payment = pending.get(value.lastId);
    requireTrue(payment?.value.account === key, `${update} is a duplicate or has no payment`);
    pending.delete(value.lastId);
    const { count = 0, cents = 0 } = latest.get(key) ?? {};
    requireTrue(
      value.count === count + 1 && value.cents === cents + payment.value.cents,
      `${update} does not follow from count ${count} and ${cents} cents`,
    );
    latest.set(key, value);
    const source = `${key} ${payment.partition}`;
    requireTrue(value.lastId > (lastIds.get(source) ?? -1), `${update} is out of order`);
    lastIds.set(source, value.lastId);
  }
  const [first] = pending.keys();
  requireTrue(pending.size === 0, `${pending.size} payments have no update, such as ${first}`);
  return `${totals.length} updates of ${latest.size} accounts`;
}

function requireSameByKey<V>(
  what: string,
  actual: readonly Pick<Row<V>, "key" | "value">[],
  expected: readonly Pick<Row<V>, "key" | "value">[],
): void {
  const found = Map.groupBy(actual, ({ key }) => key);
  for (const [key, rows] of Map.groupBy(expected, ({ key }) => key)) {
    for (const [i, { value }] of rows.entries()) {
      const [is, must] = [found.get(key)?.[i]?.value, value].map((each) => JSON.stringify(each));
      requireTrue(is === must, `${what} ${i} of ${key} is ${is}, not ${must}`);
    }
  }
  requireTrue(
    actual.length === expected.length,
    `${actual.length - expected.length} extra ${what}s`,
  );
}

/** Each closed window must have one result, in order, without the payments that were late. */
export function checkWindows(payments: Payments, results: readonly Row<WindowSum>[]): string {
  const streamTimes = new Map<number, number>();
  const windows = new Map<string, { partition: number; key: string; value: WindowSum }>();
  const isClosed = (partition: number, start: number) =>
    start + WINDOW_MS <= streamTimes.get(partition)!;
  let late = 0;
  for (const { partition, timestamp, key, value } of payments) {
    streamTimes.set(partition, Math.max(timestamp, streamTimes.get(partition) ?? 0));
    const start = timestamp - timestamp % WINDOW_MS;
    if (isClosed(partition, start)) {
      late++;
      continue;
    }
    const cents = (windows.get(`${key} ${start}`)?.value.cents ?? 0) + value.cents;
    windows.set(`${key} ${start}`, { partition, key, value: { start, cents } });
  }
  const closed = [...windows.values()].filter((each) => isClosed(each.partition, each.value.start));
  requireSameByKey("window result", results, closed);
  return `${results.length} windows, ${late} late payments`;
}

type Update = Pick<Row<number | null>, "key" | "value">;

/** Applying each list of updates must give the same rows. */
export function checkTables(actual: readonly Update[], expected: readonly Update[]): string {
  const [found, rows] = [actual, expected].map((updates) =>
    [...new Map(updates.map((update) => [update.key, update])).values()]
      .filter(({ value }) => value !== null)
  );
  requireSameByKey("row", found, rows);
  const tables = Map.groupBy(rows, ({ key }) => key.split(" ")[0]);
  return Array.from(tables, ([name, { length }]) => `${length} ${name}`).join(", ");
}

/** Each payment must match its receipt exactly once. Their order depends on when each side arrives. */
export function checkMatches(
  payments: Payments,
  matches: readonly Row<[number, number]>[],
): string {
  requireSameByKey(
    "join result",
    matches.toSorted((a, b) => a.value[0] - b.value[0]),
    payments.map(({ key, value: { id } }) => ({ key, value: [id, id] as [number, number] })),
  );
  return `${matches.length} matches`;
}
