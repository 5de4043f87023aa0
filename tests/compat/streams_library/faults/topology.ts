/** The application under test. Its results do not depend on how the partitions interleave, so they can be checked. */
import { codec, topic, Topology, tumbling } from "../../../../sdk/streams/mod.ts";

export const APPLICATION_ID = "bank";
export const PARTITIONS = 6;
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

/** Calls complete out of order. */
function delayed(payment: Payment): Promise<Payment> {
  return new Promise((resolve) => setTimeout(() => resolve(payment), payment.id % 5));
}

export function bankTopology(): Topology {
  const bank = new Topology(APPLICATION_ID);
  const payments = bank.stream(PAYMENTS);
  payments.mapAsync(delayed, { concurrency: 64 })
    .keyBy("by-account", ({ account }) => account, codec.string, PAYMENTS.value)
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
  return bank;
}
