/** Prepares the initial disk of all histories: a node with topics, after a graceful shutdown. */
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
import { INPUT, PARTITIONS, TIMEOUT_MS, TRANSIENT_TOPIC } from "./application.ts";
import { CrashingNode } from "../../faults/crashing_node.ts";
import { partitionOf } from "../../clients/transactional_producer.ts";
import { runUntilDone, Simulation } from "../../core/simulation.ts";

/** The transactional ID whose producer starts each history with almost no epochs left. */
export const EXHAUSTED_ID = "t0";

const PARTITIONS_PER_TOPIC = 2;

/** Small enough that all logs roll segments, and that the coordinators' logs are compacted. */
const SEGMENT_BYTES = 3000;
const COMPACTED_SEGMENT_BYTES = 1200;

/** The number of epochs that the producer of `EXHAUSTED_ID` has left. */
const EPOCHS_LEFT = 5;

/** This client ID may produce to internal topics. */
const ADMIN_CLIENT_ID = "__admin_client";

export interface PreparedDisk {
  readonly files: MemoryFiles;
  /** The wall-clock time of the shutdown. Histories start at this time. */
  readonly endMs: number;
}

export async function prepareDisk(): Promise<PreparedDisk> {
  const sim = new Simulation(0, new Map());
  const node = new CrashingNode(sim, new MemoryFiles(() => sim.clock.now()));
  await runUntilDone(
    sim,
    node.runWithoutCrash(async () => {
      using client = WireClient.over(await node.connect(), ADMIN_CLIENT_ID);
      await createTopics(client);
      await exhaustEpochs(client, EXHAUSTED_ID, sim.clock.now());
    }),
  );
  return { files: node.disk, endMs: sim.clock.now() };
}

async function createTopics(client: WireClient): Promise<void> {
  const configs = { "internal.segment.bytes": String(SEGMENT_BYTES) };
  const names = new Set([
    TRANSIENT_TOPIC,
    INPUT,
    ...PARTITIONS.map((name) => partitionOf(name).topic),
  ]);
  for (const name of names) {
    await createTopic(client, name, { partitions: PARTITIONS_PER_TOPIC, configs });
  }
  for (const name of [TRANSACTION_STATE_TOPIC, "__consumer_offsets"]) {
    await createTopic(client, name, {
      partitions: PARTITIONS_PER_TOPIC,
      configs: {
        "internal.segment.bytes": String(COMPACTED_SEGMENT_BYTES),
        "cleanup.policy": "compact",
        "min.cleanable.dirty.ratio": "0",
      },
    });
  }
}

/** Writes the transaction state that a long-running producer would have reached. */
async function exhaustEpochs(client: WireClient, transactionalId: string, nowMs: number) {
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
    { partition: hashOf(transactionalId) % PARTITIONS_PER_TOPIC },
  );
  if (errorCode !== ErrorCode.NONE) throw new Error(`Produce: ${errorName(errorCode)}`);
}
