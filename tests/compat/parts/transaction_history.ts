/**
 * Creates the same transactions on both brokers, one in every stable state, for the tools to
 * inspect:
 *
 * - `fresh`: Empty.
 * - `settled`: CompleteCommit, in `ledger-0`.
 * - `rolled-back`: CompleteAbort, in `ledger-0`.
 * - `transfers`: Ongoing, in `ledger-0`, `ledger-1` and a group's offsets.
 * - `stuck`: Ongoing, in `ledger-2`.
 * - `lost`: Empty, but with a hanging transaction in `ledger-1`.
 *
 * `ledger-2` also has a hanging transaction from a producer without a transactional ID. Both
 * hanging transactions are written with old request versions while
 * `transaction.partition.verification.enable` is false.
 */
import { eventually } from "../../../lib/testing/wait.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../protocol/messages/24_add_partitions_to_txn.ts";
import { AddOffsetsToTxn } from "../../../protocol/messages/25_add_offsets_to_txn.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";

export const LEDGER = "ledger";

/** The records' timestamp, far in the past. */
export const WRITTEN_AT = Date.parse("2023-11-14T22:13:20Z");

/** The maximum that brokers allow, so that no transaction times out while the tools run. */
const TIMEOUT_MS = 900_000;

/** A producer that no coordinator knows. */
const UNKNOWN_PRODUCER = { producerId: 424_242, producerEpoch: 0 };

/** The last versions in which clients add partitions explicitly. */
const VERSIONS = { produce: 9, addPartitions: 3, others: 3, initProducer: 4, coordinator: 4 };

interface Identity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

class History {
  constructor(private readonly connection: ClientConnection) {}

  async begin(transactionalId: string): Promise<Identity> {
    await eventually(`there is a coordinator for ${transactionalId}`, async (observe) => {
      const { coordinators: [{ errorCode }] } = await this.connection.request(
        FindCoordinator,
        VERSIONS.coordinator,
        { keyType: 1, coordinatorKeys: [transactionalId] },
      );
      observe(`error ${errorCode}`);
      return errorCode === ErrorCode.NONE ? true : undefined;
    });
    return await eventually(`${transactionalId} has a producer ID`, async (observe) => {
      const { errorCode, producerId, producerEpoch } = await this.connection.request(
        InitProducerId,
        VERSIONS.initProducer,
        { transactionalId, transactionTimeoutMs: TIMEOUT_MS },
      );
      observe(`error ${errorCode}`);
      return errorCode === ErrorCode.NONE ? { producerId, producerEpoch } : undefined;
    });
  }

  /** Retries while the previous transaction is completing. */
  async add(transactionalId: string, producer: Identity, partitions: number[]): Promise<void> {
    await eventually(`${transactionalId} has its partitions`, async (observe) => {
      const { resultsByTopicV3AndBelow: [topic] } = await this.connection.request(
        AddPartitionsToTxn,
        VERSIONS.addPartitions,
        {
          v3AndBelowTransactionalId: transactionalId,
          v3AndBelowProducerId: producer.producerId,
          v3AndBelowProducerEpoch: producer.producerEpoch,
          v3AndBelowTopics: [{ name: LEDGER, partitions }],
        },
      );
      const code = topic.resultsByPartition[0].partitionErrorCode;
      observe(`error ${code}`);
      return code === ErrorCode.NONE ? true : undefined;
    });
  }

  async addOffsets(transactionalId: string, producer: Identity, groupId: string): Promise<void> {
    const { errorCode } = await this.connection.request(AddOffsetsToTxn, VERSIONS.others, {
      transactionalId,
      ...producer,
      groupId,
    });
    requireNoError(errorCode);
  }

  /**
   * Produces a record, retrying until the broker has applied the config that disables verification.
   */
  async write(transactionalId: string, producer: Identity, index: number): Promise<void> {
    const value = new TextEncoder().encode(`${transactionalId} in ${index}`);
    const records = buildBatch([{ value, timestamp: WRITTEN_AT }], {
      ...producer,
      transactional: true,
      baseSequence: 0,
    });
    await eventually(`${transactionalId} has written to partition ${index}`, async (observe) => {
      const { responses: [topic] } = await this.connection.request(Produce, VERSIONS.produce, {
        transactionalId,
        acks: -1,
        timeoutMs: 10_000,
        topicData: [{ name: LEDGER, partitionData: [{ index, records }] }],
      });
      const { errorCode } = topic.partitionResponses[0];
      observe(`error ${errorCode}`);
      return errorCode === ErrorCode.NONE ? true : undefined;
    });
  }

  async end(transactionalId: string, producer: Identity, committed: boolean): Promise<void> {
    const { errorCode } = await this.connection.request(EndTxn, VERSIONS.others, {
      transactionalId,
      ...producer,
      committed,
    });
    requireNoError(errorCode);
  }
}

/** Creates the transactions. The topic must exist and verification must be disabled. */
export async function createTransactions({ host, port }: RunningNode): Promise<void> {
  const connection = await ClientConnection.connect({ host, port, clientId: "history" });
  try {
    const history = new History(connection);
    await history.begin("fresh");
    for (const [id, committed] of [["settled", true], ["rolled-back", false]] as const) {
      const producer = await history.begin(id);
      await history.add(id, producer, [0]);
      await history.write(id, producer, 0);
      await history.end(id, producer, committed);
    }
    const transfers = await history.begin("transfers");
    await history.add("transfers", transfers, [0, 1]);
    await history.addOffsets("transfers", transfers, "auditors");
    for (const index of [0, 1]) await history.write("transfers", transfers, index);
    const stuck = await history.begin("stuck");
    await history.add("stuck", stuck, [2]);
    await history.write("stuck", stuck, 2);
    await history.write("lost", await history.begin("lost"), 1);
    await history.write("nobody", UNKNOWN_PRODUCER, 2);
  } finally {
    connection.close();
  }
}
