/** Writes the application's input continuously, and reads its topics back. */
import type { ClusterClient } from "../../../../client/cluster.ts";
import { fetchBatches, type Isolation } from "../../../../client/consumer/fetch.ts";
import { decodeRecords, LATEST, listOffset } from "../../../../client/consumer/reader.ts";
import { Producer } from "../../../../client/producer/producer.ts";
import { sleepKeepingAlive } from "../../../../lib/async/clock.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { eventually } from "../../../../lib/testing/wait.ts";
import type { Topic } from "../../../../sdk/streams/mod.ts";
import type { Row } from "./checker.ts";
import { PARTITIONS, PAYMENTS, RECEIPTS, REGIONS, TIERS, WINDOW_MS } from "./topology.ts";

const ROUND_MS = 80;
const PAYMENTS_PER_ROUND = 30;
const SENDERS = 40;
const ACCOUNTS = 100;

/** One payment in this many is late. It is dropped only if stream time survives the faults. */
const LATE_EVERY = 10;
const LATE_BY_MS = 4 * WINDOW_MS + 1;
const START_MS = 1_700_000_000_000;

export async function writeTables(cluster: ClusterClient): Promise<void> {
  const tables = [[REGIONS, "sender-", SENDERS], [TIERS, "a", ACCOUNTS]] as const;
  for (const [{ name, key, value }, prefix, count] of tables) {
    const producer = new Producer(cluster, { topic: name });
    await producer.start();
    for (let i = 0; i < count; i++) {
      const row = { key: key.encode(`${prefix}${i}`), value: value.encode(`${name[0]}${i % 3}`) };
      await producer.send({ ...row, timestamp: 0 });
    }
    await producer.flush();
  }
}

export class Workload implements AsyncDisposable {
  private isStopping = false;
  private readonly writing: Promise<Error | null>;
  count = 0;

  constructor(private readonly cluster: ClusterClient, seed: number) {
    this.writing = this.write(new SeededRandom(seed)).then(() => null, (error) => error);
  }

  private async write(random: SeededRandom): Promise<void> {
    const [payments, receipts] = [PAYMENTS, RECEIPTS].map(({ name }) =>
      new Producer(this.cluster, { topic: name })
    );
    await Promise.all([payments.start(), receipts.start()]);
    while (!this.isStopping) {
      for (let i = 0; i < PAYMENTS_PER_ROUND; i++) {
        const id = this.count++;
        const key = PAYMENTS.key.encode(`sender-${random.below(SENDERS)}`);
        // Late timestamps are odd and all others even, so that only a payment's own receipt matches it.
        const timestamp = START_MS + 2 * id - (id % LATE_EVERY === 0 ? LATE_BY_MS : 0);
        const payment = { id, account: `a${random.below(ACCOUNTS)}`, cents: 1 + random.below(999) };
        await payments.send({ key, value: PAYMENTS.value.encode(payment), timestamp });
        await receipts.send({ key, value: RECEIPTS.value.encode(id), timestamp });
      }
      const pause = sleepKeepingAlive(this.cluster.clock, ROUND_MS);
      await Promise.all([payments.flush(), receipts.flush(), pause]);
    }
  }

  /** Throws if a write has failed. */
  async stop(): Promise<void> {
    this.isStopping = true;
    const error = await this.writing;
    if (error !== null) throw error;
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.isStopping = true;
    this.cluster.close();
    return this.writing.then(() => {});
  }
}

/** Reads a topic to its end, for which it waits until all transactions are complete. A tombstone's value is null. */
export async function readRows<V>(
  cluster: ClusterClient,
  topic: Topic<string, V>,
  isolation: Isolation = "committed",
): Promise<Row<V>[]> {
  const rows: Row<V>[] = [];
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const end = await listOffset(cluster, topic.name, partition, LATEST);
    let offset = 0;
    await eventually(`${topic.name}-${partition} is read to offset ${end}`, async (observe) => {
      const fetched = await cluster.withRetries(() =>
        fetchBatches(cluster, topic.name, new Map([[partition, offset]]), { isolation })
      );
      const { records, nextOffset } = await decodeRecords(fetched.get(partition)!, offset);
      for (const record of records) {
        const key = topic.key.decode(record.key!);
        const value = (record.value && topic.value.decode(record.value)) as V;
        rows.push({ partition, timestamp: record.timestamp, key, value });
      }
      offset = nextOffset;
      observe(`offset ${offset}`);
      return offset >= end || undefined;
    });
  }
  return rows;
}
