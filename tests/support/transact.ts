/** Writes transactions to a single node. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { LATEST, listOffsets } from "../../client/consumer/reader.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { EndTxn } from "../../protocol/messages/26_end_txn.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { buildBatch, type RecordInput } from "../../protocol/records/builder.ts";
import type { WireClient } from "./wire_client.ts";

const POLL_MS = 10;

/** Writes a transaction to partition 0, and waits for its marker. */
export async function transact(
  { client, wire }: { readonly client: ClusterClient; readonly wire: WireClient },
  transactionalId: string,
  topic: string,
  records: readonly RecordInput[],
  outcome: "commit" | "abort" | "open",
): Promise<void> {
  const { producerId, producerEpoch } = await client.withRetries(async () => {
    await client.request(FindCoordinator, { keyType: 1, coordinatorKeys: [transactionalId] });
    const init = { transactionalId, transactionTimeoutMs: 600_000 };
    const response = await wire.request(InitProducerId, 5, init);
    requireNoError(response.errorCode);
    return response;
  });
  const producer = { producerId, producerEpoch };
  const batch = buildBatch(records, { ...producer, transactional: true, baseSequence: 0 });
  const { responses } = await wire.request(Produce, 12, {
    transactionalId,
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name: topic, partitionData: [{ index: 0, records: batch }] }],
  });
  const [{ errorCode, baseOffset }] = responses[0].partitionResponses;
  requireNoError(errorCode);
  if (outcome === "open") return;
  const end = { ...producer, transactionalId, committed: outcome === "commit" };
  requireNoError((await wire.request(EndTxn, 5, end)).errorCode);
  await waitUntil(
    async () => (await listOffsets(client, topic, [0], LATEST, "committed")).get(0)! > baseOffset,
    "the transaction has ended",
    { intervalMs: POLL_MS },
  );
}
