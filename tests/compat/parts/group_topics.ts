/** The topics that the groups in the tool tests consume. Both brokers get the same records. */
import { ClusterClient } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { addTopics } from "../../support/topics.ts";

/** `records` is per partition. Their timestamps are one hour apart. */
export const TRADES = { topic: "trades", partitions: 4, records: 10 };
export const QUOTES = { topic: "quotes", partitions: 2, records: 5 };
/** No group subscribes to this topic. */
const SPARE = { topic: "spare", partitions: 1, records: 1 };

const FIRST_TIMESTAMP = Date.parse("2023-11-14T22:13:20Z");
const STEP_MS = 3_600_000;

/** `trades` has one extra record, a few minutes old, at the end of partition 0. */
const RECENT = { partition: 0, timestamp: Date.now() - 600_000 };

/** The record counts of `trades` and of all subscribed topics. */
export const TRADES_RECORDS = TRADES.partitions * TRADES.records + 1;
export const ALL_RECORDS = TRADES_RECORDS + QUOTES.partitions * QUOTES.records;

/**
 * Creates the topics and produces their records. Throws `KafkaError` if the broker rejects a
 * request.
 */
export async function writeGroupTopics(bootstrapServers: string): Promise<void> {
  using client = new ClusterClient({ bootstrapServers });
  const specs = [TRADES, QUOTES, SPARE];
  await addTopics(client, specs.map(({ topic, partitions }) => ({ name: topic, partitions })));
  for (const { topic, partitions, records } of specs) {
    const producer = new Producer(client, { topic });
    await producer.start();
    for (let partition = 0; partition < partitions; partition++) {
      for (let offset = 0; offset < records; offset++) {
        const value = new TextEncoder().encode(`${partition}/${offset}`);
        await producer.send({ timestamp: FIRST_TIMESTAMP + offset * STEP_MS, value }, partition);
      }
    }
    if (topic === TRADES.topic) {
      const { partition, timestamp } = RECENT;
      await producer.send({ timestamp }, partition);
    }
    await producer.flush();
  }
}
