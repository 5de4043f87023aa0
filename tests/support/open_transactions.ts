/** Creates live and hanging transactions. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { TransactionRequests } from "../../client/producer/transaction_requests.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { batchOf } from "./wire_records.ts";

/** The configs that a hanging transaction needs. */
export const UNVERIFIED = { "transaction.partition.verification.enable": "false" };

/** A producer that no coordinator knows. */
export const ORPHAN = { transactionalId: "orphan", producerId: 777_777, producerEpoch: 3 };

export async function startProducer(client: ClusterClient, transactionalId: string) {
  const requests = await TransactionRequests.create(client, transactionalId);
  const identity = await requests.initProducerId(600_000);
  const { producerId, producerEpoch } = identity;
  return { requests, identity, transactionalId, producerId, producerEpoch };
}

/** Writes one record. Before version 12, Produce does not add the partition to the transaction. */
export function openTransaction(
  client: ClusterClient,
  kind: "live" | "hanging",
  { transactionalId, producerId, producerEpoch }: typeof ORPHAN,
  topic: string,
  partition = 0,
) {
  const records = batchOf([kind], {
    producerId,
    producerEpoch,
    baseSequence: 0,
    transactional: true,
  });
  const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }];
  const request = { transactionalId, acks: -1, timeoutMs: 10_000, topicData };
  return client.withRetries(async () => {
    const version = kind === "live" ? 12 : 11;
    const { responses } = await client.sendToLeader(topic, partition, Produce, request, version);
    const [{ errorCode, baseOffset }] = responses[0].partitionResponses;
    requireNoError(errorCode);
    return { topic, partition, startOffset: baseOffset };
  }, 30_000);
}
