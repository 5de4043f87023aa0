/**
 * Random transaction requests generated from the API schemas. Each round has three transactional
 * ids: one with an open transaction, one without, and one unknown. Epochs and sequences are close
 * to the current ones.
 */
import { ZERO_UUID } from "../../../../protocol/codec/uuid.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../../protocol/messages/24_add_partitions_to_txn.ts";
import { AddOffsetsToTxn } from "../../../../protocol/messages/25_add_offsets_to_txn.ts";
import { EndTxn } from "../../../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../../../protocol/messages/28_txn_offset_commit.ts";
import type { Api } from "../../../../protocol/schema/schema.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { LATEST } from "../groups/levels.ts";
import { type ApiValues, RequestGenerator } from "../cases/random.ts";
import { UNKNOWN_ID, versionsOf } from "../target.ts";
import { TOPIC_A, TOPIC_B } from "./setup.ts";
import { TransactionalProducer } from "./transactional_producer.ts";

const ROUNDS = 12;
const REQUESTS_PER_VERSION = 2;

const APIS: readonly Api[] = [
  AddPartitionsToTxn,
  AddOffsetsToTxn,
  TxnOffsetCommit,
  EndTxn,
  InitProducerId,
];

function values(
  open: TransactionalProducer,
  idle: TransactionalProducer,
  none: string,
  groups: readonly string[],
  topicId: string,
): ApiValues {
  const ids = [open.transactionalId, open.transactionalId, idle.transactionalId, none, ""];
  const topics = [TOPIC_A, TOPIC_A, TOPIC_B, "transactions-none"];
  const all = {
    transactionalId: ids,
    v3AndBelowTransactionalId: ids,
    producerId: [open.producerId, open.producerId, idle.producerId, 999_999_999],
    v3AndBelowProducerId: [open.producerId, open.producerId, idle.producerId],
    producerEpoch: [0, 0, 1, 1, 2, 3, -1],
    v3AndBelowProducerEpoch: [0, 0, 1, 1, 2, 3],
    name: topics,
    topicId: [topicId, topicId, topicId, UNKNOWN_ID, ZERO_UUID],
    partitions: [0, 1, 1, 9],
    partitionIndex: [0, 0, 1, 9],
    groupId: groups,
    generationIdOrMemberEpoch: [-1, -1, -1, 0, 1],
    memberId: ["", "", "", "x"],
    groupInstanceId: [null, null, "i"],
    committedOffset: [0, 5, -1],
    committedLeaderEpoch: [-1, 0],
    committedMetadata: ["", null, "m"],
    committed: [true, false],
    transactionTimeoutMs: [60_000],
  };
  return {
    AddPartitionsToTxn: all,
    // The empty group id maps to an offsets partition that may or may not be shared with the other
    // groups.
    AddOffsetsToTxn: { ...all, groupId: groups.filter((group) => group !== "") },
    TxnOffsetCommit: all,
    EndTxn: all,
    InitProducerId: {
      ...all,
      producerId: [-1, -1, open.producerId],
      producerEpoch: [-1, -1, 0, 1],
    },
  };
}

async function round(
  client: ScenarioClient,
  number: number,
  generator: RequestGenerator,
): Promise<void> {
  const open = new TransactionalProducer(client, `open ${number}`, client.unique(`open ${number}`));
  const idle = new TransactionalProducer(client, `idle ${number}`, client.unique(`idle ${number}`));
  const groups = [client.unique(`group ${number}`), client.unique(`other ${number}`), ""];
  await open.init("init");
  await idle.init("init");
  const topicId = await client.target.topicId(TOPIC_A);
  generator.apiValues = values(open, idle, client.unique(`none ${number}`), groups, topicId);
  for (const api of APIS) {
    for (const version of versionsOf(api)) {
      for (let i = 0; i < REQUESTS_PER_VERSION; i++) {
        const body = generator.fields(api.name, api.request.fields, version);
        if (api.key === AddPartitionsToTxn.key) {
          body.transactions = withoutDuplicates(body.transactions);
        }
        await client.send(`random ${number}`, api, body, { version });
        // Otherwise a commit or abort might still be in progress when the next request arrives.
        await open.waitForStableState("settled");
        await idle.waitForStableState("settled");
      }
    }
  }
}

/**
 * Removes duplicate transactional ids, because the transactions in a request are handled in any
 * order.
 */
function withoutDuplicates(transactions: unknown): unknown {
  if (!Array.isArray(transactions)) return transactions;
  const ids = transactions.map(({ transactionalId }) => transactionalId);
  return transactions.filter((_, i) => ids.indexOf(ids[i]) === i);
}

async function rounds(client: ScenarioClient): Promise<void> {
  const generator = new RequestGenerator([]);
  for (let number = 0; number < ROUNDS; number++) await round(client, number, generator);
}

export const RANDOM_TRANSACTIONS: readonly Scenario[] = [
  { title: "transactions at random", levels: LATEST, run: rounds },
];
