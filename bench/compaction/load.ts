/**
 * The background load during compaction: a producer at a steady rate, and a consumer that follows
 * it.
 */
import type { ClusterClient } from "../../client/cluster.ts";
import { fetchRecords } from "../../tests/support/fetch_records.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { sleep } from "../../tests/support/sleep.ts";

const ACKS_LEADER = 1;
const TIMEOUT_MS = 30_000;

export async function produceBatch(
  client: ClusterClient,
  topic: string,
  records: Uint8Array,
): Promise<void> {
  const { topicId } = await client.topic(topic);
  const { responses } = await client.sendToLeader(topic, 0, Produce, {
    acks: ACKS_LEADER,
    timeoutMs: TIMEOUT_MS,
    topicData: [{ name: topic, topicId, partitionData: [{ index: 0, records }] }],
  });
  const { errorCode } = responses[0].partitionResponses[0];
  if (errorCode !== 0) throw new Error(`failed to produce to ${topic}: error code ${errorCode}`);
}

const BATCH_BYTES = 16 * 1024;
const BATCHES_PER_SECOND = 100;

/**
 * Produces and consumes until `stop()` is called. `stop()` resolves when both loops have finished.
 */
export function steadyLoad(
  producer: ClusterClient,
  consumer: ClusterClient,
  topic: string,
): { stop(): Promise<void> } {
  let isRunning = true;
  const write = async () => {
    const startMs = performance.now();
    for (let i = 1; isRunning; i++) {
      const value = new Uint8Array(BATCH_BYTES);
      await produceBatch(producer, topic, buildBatch([{ timestamp: Date.now(), value }]));
      const delayMs = startMs + i * 1000 / BATCHES_PER_SECOND - performance.now();
      if (delayMs > 0) await sleep(delayMs);
    }
  };
  const read = async () => {
    for (let offset = 0; isRunning;) {
      offset = (await fetchRecords(consumer, topic, 0, offset)).nextOffset;
    }
  };
  const done = Promise.all([write(), read()]);
  return {
    async stop() {
      isRunning = false;
      await done;
    },
  };
}
