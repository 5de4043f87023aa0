/** Broker, group and topic setup for share group scenarios. */
import { FindCoordinator } from "../../../../protocol/messages/10_find_coordinator.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { ReadShareGroupStateSummary } from "../../../../protocol/messages/87_read_share_group_state_summary.ts";
import { DescribeShareGroupOffsets } from "../../../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../../../protocol/messages/91_alter_share_group_offsets.ts";
import { someBatch } from "../batches.ts";
import { GROUP_SIZE_MAX, SESSION_MS_MIN } from "../groups/node_configs.ts";
import { until, untilCoordinating } from "../groups/setup.ts";
import type { ScenarioClient } from "../scenario.ts";
import { type Target, UNKNOWN_ID } from "../target.ts";
import { fill } from "../topics_setup.ts";

/** More than one, but few enough to wait for each partition's coordinator. */
const STATE_PARTITIONS = 4;
/** More than the concurrent scenarios open, but few enough to reach. */
export const SESSIONS_MAX = 150;
export const LOCK_MS_MIN = 1_000;

/** Broker configs that make share group scenarios fast and deterministic. */
export const SHARE_CONFIGS: Readonly<Record<string, string>> = {
  "share.coordinator.state.topic.num.partitions": String(STATE_PARTITIONS),
  "share.coordinator.snapshot.update.records.per.snapshot": "5",
  "group.share.max.size": String(GROUP_SIZE_MAX),
  "group.share.max.share.sessions": String(SESSIONS_MAX),
  "group.share.assignment.interval.ms": "0",
  "group.share.min.session.timeout.ms": String(SESSION_MS_MIN),
  "group.share.min.heartbeat.interval.ms": "500",
  "group.share.min.record.lock.duration.ms": String(LOCK_MS_MIN),
  "log.cleaner.backoff.ms": "100",
};

/** The versions of ShareFetch and ShareAcknowledge. */
export const SHARE_LEVELS = [1, 2];

/** Kafka occasionally never responds to one of several concurrent DescribeShareGroupOffsets. */
export const DESCRIBE_OPTIONS = { timeoutMs: 2_000, retries: 3 };

/** The key type of FindCoordinator. */
export const SHARE = 2;
const GROUP_RESOURCE = 32;

/** Waits until the group coordinators and the share coordinators are loaded. */
export async function untilShareCoordinating(target: Target): Promise<void> {
  await untilCoordinating(target);
  // Keys that differ only in the last digit have consecutive hash codes.
  const partitions = Array.from({ length: STATE_PARTITIONS }, (_, partition) => ({ partition }));
  await until("share coordinator not found", target, async () => {
    const { coordinators } = await target.get(FindCoordinator, 6, {
      keyType: SHARE,
      coordinatorKeys: partitions.map(({ partition }) => `warm:${UNKNOWN_ID}:${partition}`),
    });
    return coordinators.every(({ errorCode }) => errorCode === 0);
  });
  const unknownTopic = 3;
  await until("share coordinators did not load", target, async () => {
    const { results } = await target.get(ReadShareGroupStateSummary, 1, {
      groupId: "warm",
      topics: [{ topicId: UNKNOWN_ID, partitions }],
    });
    return results[0].partitions.every(({ errorCode }) => [0, unknownTopic].includes(errorCode));
  });
}

/**
 * Sets group configs. Call it before creating the group's topic: brokers apply metadata in order,
 * so the configs are in effect once the topic has a leader.
 */
export async function configureGroup(
  { target }: ScenarioClient,
  groupId: string,
  configs: Readonly<Record<string, string>>,
): Promise<void> {
  const { responses: [{ errorCode, errorMessage }] } = await target.get(
    IncrementalAlterConfigs,
    1,
    {
      resources: [{
        resourceType: GROUP_RESOURCE,
        resourceName: groupId,
        configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
      }],
    },
  );
  if (errorCode !== 0) throw new Error(`failed to configure ${groupId}: ${errorMessage}`);
}

/** Sets the start offset of the first `partitions` partitions, and waits until it is stored. */
export async function setStartOffset(
  client: ScenarioClient,
  groupId: string,
  topicName: string,
  partitions: number,
  startOffset: number,
): Promise<void> {
  const indexes = Array.from({ length: partitions }, (_, i) => i);
  // The coordinators receive a new topic's metadata shortly after the broker becomes leader.
  await until(`failed to set the start offset of ${groupId}`, client.target, async () => {
    await client.sendUnsaved(AlterShareGroupOffsets, {
      groupId,
      topics: [{
        topicName,
        partitions: indexes.map((partitionIndex) => ({ partitionIndex, startOffset })),
      }],
    });
    const { groups } = await client.sendUnsaved(DescribeShareGroupOffsets, {
      groups: [{ groupId, topics: null }],
    }, DESCRIBE_OPTIONS);
    const stored = groups[0]?.topics.find((each) => each.topicName === topicName)?.partitions ?? [];
    return stored.filter((each) => each.startOffset === startOffset).length === partitions;
  });
}

export interface QueueOptions {
  /** The number of records in each batch of every partition. */
  readonly batches?: readonly number[];
  readonly partitions?: number;
  /** -1 leaves the start offset to `share.auto.offset.reset`. */
  readonly startOffset?: number;
  readonly groupConfigs?: Readonly<Record<string, string>>;
  readonly topicConfigs?: Record<string, string>;
  /** Distinguishes the queues of one scenario. */
  readonly name?: string;
}

/** A topic and a share group whose state for that topic is initialized. */
export class Queue {
  private readonly endOffsets = new Map<number, number>();

  private constructor(
    readonly client: ScenarioClient,
    readonly groupId: string,
    readonly topic: string,
    readonly topicId: string,
    readonly partitions: number,
  ) {}

  static async create(client: ScenarioClient, options: QueueOptions = {}): Promise<Queue> {
    const { batches = [], partitions = 1, startOffset = 0, name = "" } = options;
    const groupId = client.unique(`${name}group`);
    if (options.groupConfigs) await configureGroup(client, groupId, options.groupConfigs);
    const topic = await client.topic(`${name}topic`, partitions, options.topicConfigs);
    const queue = new Queue(client, groupId, topic, await client.target.topicId(topic), partitions);
    for (let index = 0; index < partitions; index++) await queue.produce(batches, index);
    await setStartOffset(client, groupId, topic, partitions, startOffset);
    return queue;
  }

  /** Appends batches with the given numbers of records. */
  async produce(batches: readonly number[], index = 0): Promise<void> {
    for (const count of batches) {
      const from = this.endOffsets.get(index) ?? 0;
      this.endOffsets.set(index, from + count);
      await fill(this.client.target, this.topic, index, [someBatch(count, {}, from)]);
    }
  }

  /** Saves the group's start offsets and lag. */
  async describeOffsets(label: string): Promise<void> {
    const groups = [{ groupId: this.groupId, topics: null }];
    await this.client.send(label, DescribeShareGroupOffsets, { groups }, DESCRIBE_OPTIONS);
  }
}
