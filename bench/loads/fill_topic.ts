/** Fills all partitions of a topic with records, writing to many partitions per request. */
import { type Broker } from "../brokers/broker.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { createBatch } from "../micro/records.ts";

const RECORD_BYTES = 1000;
/** About 16 KiB, the size of a full producer batch. */
const RECORDS_PER_BATCH = 16;
const PARTITIONS_PER_REQUEST = 100;
const IN_FLIGHT_MAX = 5;
const ACKS_LEADER = 1;
const TIMEOUT_MS = 30_000;

/** Writes about `bytesEach` bytes to each partition. Throws if a write fails. */
export async function fillTopic(
  broker: Broker,
  topic: string,
  partitions: number,
  bytesEach: number,
): Promise<void> {
  if (bytesEach === 0) return;
  const records = Math.min(RECORDS_PER_BATCH, Math.ceil(bytesEach / (RECORD_BYTES + 24)));
  const batch = createBatch(RECORD_BYTES, records);
  await broker.withClient(async (client) => {
    const { topicId } = await client.topic(topic);
    for (let first = 0; first < partitions; first += PARTITIONS_PER_REQUEST) {
      const count = Math.min(PARTITIONS_PER_REQUEST, partitions - first);
      const partitionData = Array.from({ length: count }, (_, i) => ({
        index: first + i,
        records: batch,
      }));
      const send = async () => {
        const { responses } = await client.sendToLeader(topic, first, Produce, {
          acks: ACKS_LEADER,
          timeoutMs: TIMEOUT_MS,
          topicData: [{ name: topic, topicId, partitionData }],
        });
        const failed = responses[0].partitionResponses.find(({ errorCode }) => errorCode !== 0);
        if (failed === undefined) return;
        throw new Error(
          `failed to produce to ${topic}-${failed.index}: error code ${failed.errorCode}`,
        );
      };
      for (let left = Math.ceil(bytesEach / batch.length); left > 0; left -= IN_FLIGHT_MAX) {
        await Promise.all(Array.from({ length: Math.min(left, IN_FLIGHT_MAX) }, send));
      }
    }
  });
}
