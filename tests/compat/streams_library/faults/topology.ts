/** The application under test. Its results do not depend on how the partitions interleave, so they can be checked. */
import {
  codec,
  hopping,
  sessions,
  type Stream,
  topic,
  Topology,
  tumbling,
  type Window,
} from "../../../../sdk/streams/mod.ts";

export const APPLICATION_ID = "bank";
export const PARTITIONS = 4;
export const SESSION_TIMEOUT_MS = 6_000;
export const WINDOW_MS = 500;

/** Keyed by sender. IDs ascend in each partition. */
export interface Payment {
  readonly id: number;
  readonly account: string;
  readonly cents: number;
}

export interface Total {
  readonly count: number;
  readonly cents: number;
  readonly lastId: number;
}

export interface WindowSum {
  readonly start: number;
  readonly cents: number;
}

export const PAYMENTS = topic("payments", codec.string, codec.json<Payment>());
/** Each has the key and the timestamp of a payment, and its ID as the value. */
export const RECEIPTS = topic("receipts", codec.string, codec.number);
export const TOTALS = topic("totals", codec.string, codec.json<Total>());
export const WINDOWS = topic("windows", codec.string, codec.json<WindowSum>());
export const MATCHES = topic("matches", codec.string, codec.json<[number, number]>());
/** These two tables are written first, with the earliest timestamp. They are keyed by sender and by account. */
export const REGIONS = topic("regions", codec.string, codec.string);
export const TIERS = topic("tiers", codec.string, codec.string);
/** The updates of several tables. A key starts with its table's name. */
export const TABLES = topic("tables", codec.string, codec.number);

/** Each comes after the topics that feed it. */
export const REPARTITIONS = ["by-account", "by-count", "by-segment"]
  .map((name) => `${APPLICATION_ID}-${name}-repartition`);

/** Calls complete out of order. */
function delayed(payment: Payment): Promise<Payment> {
  return new Promise((resolve) => setTimeout(() => resolve(payment), payment.id % 5));
}

function publish(table: string, updates: Stream<string, number | null, Window | void>): void {
  const keyOf = (_: unknown, key: string, window: Window | void) =>
    [table, key, ...window ? [window.start, window.end] : []].join(" ");
  updates.keyBy(table, keyOf, codec.string).to(TABLES);
}

type Payments = Stream<string | null, Payment>;

/** Their updates depend on the order of the input, but their final rows do not. A sample limits the load. */
function declareTables(bank: Topology, bySender: Payments, byAccount: Payments): void {
  const isSampled = ({ id }: Payment) => id % 3 === 0;
  const sample = byAccount.filter(isSampled);
  const counts = sample.count("counts");
  const sums = sample.aggregate("sums", codec.number, () => 0, (sum, { cents }) => sum + cents);
  publish("averages", sums.join(counts, (sum, count) => sum / count).toStream());
  const byCount = counts.groupBy("by-count", (count) => String(count % 7), codec.string);
  publish("histogram", byCount.count("histogram").toStream());
  const windows = hopping({ size: "2s", advance: "1s", grace: "1d" });
  publish("hops", sample.window(windows).count("hops").toStream());
  publish("visits", sample.window(sessions({ gap: "1s", grace: "1d" })).count("visits").toStream());
  const segments = bySender.filter(isSampled)
    .join(bank.table(REGIONS), ({ account }, region) => ({ account, region }))
    .join(bank.globalTable(TIERS), ({ account }) => account, ({ region }, tier) => region + tier)
    .keyBy("by-segment", (segment) => segment, codec.string, codec.string);
  publish("segments", segments.count("segments").toStream());
}

export function bankTopology(lookUp = delayed): Topology {
  const bank = new Topology(APPLICATION_ID);
  const payments = bank.stream(PAYMENTS);
  const byAccount = payments.mapAsync(lookUp, { concurrency: 64 })
    .keyBy("by-account", ({ account }) => account, codec.string, PAYMENTS.value);
  byAccount
    .aggregate(
      "totals",
      TOTALS.value,
      () => ({ count: 0, cents: 0, lastId: -1 }),
      (total, { id, cents }) => ({
        count: total.count + 1,
        cents: total.cents + cents,
        lastId: id,
      }),
    )
    .toStream().to(TOTALS);
  payments.window(tumbling({ size: WINDOW_MS, grace: 0 }))
    .aggregate("windows", codec.number, () => 0, (sum, { cents }) => sum + cents)
    .final().map((cents, _, { start }) => ({ start, cents })).to(WINDOWS);
  // The grace period covers the whole input, because a fault can delay either side by any amount.
  payments.join(
    "matches",
    bank.stream(RECEIPTS),
    { within: 0, grace: "1d" },
    ({ id }, receipt): [number, number] => [id, receipt],
  ).to(MATCHES);
  declareTables(bank, payments, byAccount);
  return bank;
}
