import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import type { ClusterClient } from "../cluster.ts";
import { withAbortedTransactions } from "./transactions.ts";

const BATCHES = [0, 1].map((baseOffset) =>
  buildBatch([{ timestamp: 0, value: null }], { baseOffset, producerId: 7, transactional: true })
);
const OFFSETS = { highWatermark: 9, lastStableOffset: 9, logStartOffset: 0 };

/** Adds the aborted transactions to both batches, given the records of the second response. */
function withSecondResponse(records: Uint8Array) {
  const divergingEpoch = { epoch: -1, endOffset: -1 };
  const partitions = [{ ...OFFSETS, partitionIndex: 0, errorCode: 0, records, divergingEpoch }];
  const client = {
    topic: () => Promise.resolve({ topicId: "" }),
    sendToLeader: () => Promise.resolve({ errorCode: 0, responses: [{ partitions }] }),
  } as unknown as ClusterClient;
  const first = { ...OFFSETS, bytes: new Uint8Array([...BATCHES[0], ...BATCHES[1]]), aborted: [] };
  return withAbortedTransactions(client, { topic: "t", partition: 0, offset: 0 }, first);
}

Deno.test("withAbortedTransactions() drops the batches that the second response does not cover", async () => {
  assertEquals([...(await withSecondResponse(BATCHES[0])).bytes], [...BATCHES[0]]);
  await assertRejects(() => withSecondResponse(new Uint8Array(0)), KafkaError, "did not list");
});
