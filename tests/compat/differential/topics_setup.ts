/** Creates, fills and deletes test topics. */
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { until } from "./dynamic_configs.ts";
import type { Target } from "./target.ts";

/** Limit for polling until the broker leads a new partition. */
const READY_ATTEMPTS_MAX = 2_000;
const READY_POLL_MS = 25;
/** Delay between batches. */
const BATCH_INTERVAL_MS = 3;

/** Creates a topic and waits until the broker leads all its partitions. */
export async function createTopic(
  target: Target,
  name: string,
  { partitions = 1, configs = {} as Record<string, string> } = {},
): Promise<void> {
  const response = await target.get(CreateTopics, 7, {
    topics: [{
      name,
      numPartitions: partitions,
      replicationFactor: 1,
      configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
    }],
  });
  const { errorCode, errorMessage } = response.topics[0];
  if (errorCode !== 0) throw new Error(`${target.name}: failed to create ${name}: ${errorMessage}`);
  await untilLeader(target, name, partitions);
}

async function untilLeader(target: Target, name: string, partitions: number): Promise<void> {
  const topics = [{
    name,
    partitions: Array.from({ length: partitions }, (_, partitionIndex) => ({
      partitionIndex,
      timestamp: -1,
    })),
  }];
  for (let attempt = 0; attempt < READY_ATTEMPTS_MAX; attempt++) {
    const response = await target.get(ListOffsets, 7, { replicaId: -1, topics });
    if (response.topics[0].partitions.every(({ errorCode }) => errorCode === 0)) return;
    await new Promise((resolve) => setTimeout(resolve, READY_POLL_MS));
  }
  throw new Error(`${target.name}: ${name} has no leader`);
}

/**
 * Produces each batch in a separate request and millisecond, so that a timestamp lookup finds the
 * same batch on both brokers. Throws if a batch is rejected.
 */
export async function fill(
  target: Target,
  name: string,
  index: number,
  batches: readonly Uint8Array[],
): Promise<void> {
  for (const records of batches) {
    const response = await target.get(Produce, 9, {
      acks: -1,
      timeoutMs: 10_000,
      topicData: [{ name, partitionData: [{ index, records }] }],
    });
    const { errorCode } = response.responses[0].partitionResponses[0];
    if (errorCode !== 0) {
      throw new Error(`${target.name}: failed to produce to ${name}: error ${errorCode}`);
    }
    await new Promise((resolve) => setTimeout(resolve, BATCH_INTERVAL_MS));
  }
}

/** Deletes topics if they exist and waits until the broker has applied the deletion. */
export async function deleteTopics(target: Target, topicNames: string[]): Promise<void> {
  await target.get(DeleteTopics, 5, { topicNames, timeoutMs: 10_000 });
  for (const name of topicNames) {
    await until(async () => await target.topicId(name) === ZERO_UUID);
  }
}

/** Waits until the broker has applied all earlier metadata changes, which it does in order. */
export async function untilMetadataApplied(target: Target): Promise<void> {
  await createTopic(target, "barrier");
  await deleteTopics(target, ["barrier"]);
}
