/** The disk that all runs begin with: of a node that was stopped in order, and has the topics. */
import { TRANSACTION_STATE_TOPIC } from "../../../../coordinator/transaction/transaction_coordinator.ts";
import {
  newTransaction,
  PRODUCER_EPOCH_MAX,
} from "../../../../coordinator/transaction/transaction_metadata.ts";
import { transactionFormat } from "../../../../coordinator/transaction/transaction_record.ts";
import { hashOf } from "../../../../lib/crypto/java_hash.ts";
import { MemoryFiles } from "../../../../lib/testing/memory_files.ts";
import { ErrorCode, errorName } from "../../../../protocol/errors.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { produceBatch } from "../../../support/wire_records.ts";
import { createTopic } from "../../../support/test_broker.ts";
import { WireClient } from "../../../support/wire_client.ts";
import { FLEETING, INPUT, PARTITIONS, TIMEOUT_MS } from "./application.ts";
import { PORT, SimulatedNode } from "../../faults/crashing_node.ts";
import { partitionOf } from "../../clients/transactional_producer.ts";
import { drive, World } from "../../core/simulation.ts";

const PARTITIONS_EACH = 2;

/** So small that all logs go on in new segments, and those of coordinators are compacted. */
const SEGMENT_BYTES = 3000;
const COMPACTED_SEGMENT_BYTES = 1200;

/** How many epochs are left to the producer that has used up nearly all. */
const EPOCHS_LEFT = 5;

/** With this client id internal topics can be written to. */
const ADMIN_CLIENT_ID = "__admin_client";

export interface PreparedDisk {
  readonly files: MemoryFiles;
  /** An existing folder, for the locks of nodes: they are the system's. */
  readonly folder: string;
  /** What the clock said in the end. */
  readonly endMs: number;
}

/** Makes a disk on which the producer of `oldId` has used up nearly all its epochs. */
export async function prepareDisk(folder: string, oldId: string): Promise<PreparedDisk> {
  const world = new World(0, new Map());
  const node = new SimulatedNode(world, folder, new MemoryFiles(() => world.clock.now()));
  await drive(
    world,
    node.during(async () => {
      using client = WireClient.over(node.network.connect(PORT)!, ADMIN_CLIENT_ID);
      await createTopics(client);
      await useUpEpochs(client, oldId, world.clock.now());
    }),
  );
  return { files: node.disk, folder, endMs: world.clock.now() };
}

async function createTopics(client: WireClient): Promise<void> {
  const configs = { "internal.segment.bytes": String(SEGMENT_BYTES) };
  const names = new Set([FLEETING, INPUT, ...PARTITIONS.map((name) => partitionOf(name).topic)]);
  for (const name of names) {
    await createTopic(client, name, { partitions: PARTITIONS_EACH, configs });
  }
  for (const name of [TRANSACTION_STATE_TOPIC, "__consumer_offsets"]) {
    await createTopic(client, name, {
      partitions: PARTITIONS_EACH,
      configs: {
        "internal.segment.bytes": String(COMPACTED_SEGMENT_BYTES),
        "cleanup.policy": "compact",
        "min.cleanable.dirty.ratio": "0",
      },
    });
  }
}

/** Writes into the coordinator's log what a long life of the producer would have. */
async function useUpEpochs(client: WireClient, transactionalId: string, nowMs: number) {
  const { producerId } = await client.request(InitProducerId, 4, {
    transactionalId: null,
    transactionTimeoutMs: TIMEOUT_MS,
  });
  const { key, value } = transactionFormat.encode({
    transactionalId,
    metadata: {
      ...newTransaction(producerId, TIMEOUT_MS, nowMs),
      producerEpoch: PRODUCER_EPOCH_MAX - EPOCHS_LEFT,
    },
    valueVersion: 1,
  });
  const { errorCode } = await produceBatch(
    client,
    TRANSACTION_STATE_TOPIC,
    buildBatch([{ key, value, timestamp: nowMs }]),
    { partition: hashOf(transactionalId) % PARTITIONS_EACH },
  );
  if (errorCode !== ErrorCode.NONE) throw new Error(`Produce: ${errorName(errorCode)}`);
}
