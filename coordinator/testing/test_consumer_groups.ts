/**
 * A consumer group fixture whose clock and metadata the test controls. It includes classic groups,
 * so that groups can migrate between the protocols.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import {
  configResourceKey,
  ConfigResourceType,
  type TopicImage,
} from "../../cluster/image/metadata_image.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { type GroupRecord, groupRecords } from "../../protocol/group_records/mod.ts";
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { ClassicGroup } from "../group/classic/classic_group.ts";
import { ClassicGroups } from "../group/classic/classic_groups.ts";
import { ConsumerGroup } from "../group/consumer/consumer_group.ts";
import { ConsumerGroups } from "../group/consumer/consumer_groups.ts";
import type { ConsumerGroupRecord } from "../group/consumer/replay.ts";
import type { Group, RequestOrigin } from "../group/group.ts";
import { GroupSettings } from "../group/group_settings.ts";
import { type GroupEnvironment, GroupStore } from "../group/group_store.ts";
import { connectProtocols } from "../group/migration/migration.ts";
import { imageOf, topicImage } from "./images.ts";
import { TestRuntime } from "./test_runtime.ts";

/** The heartbeat fields that a test sets. The others get their defaults. */
export type HeartbeatFields =
  & Partial<ConsumerGroupHeartbeatRequest>
  & { readonly memberId: string };

export const GROUP_ID = "group";

const NO_CHANGES: ImageChanges = {
  topics: new Set(),
  removedTopics: new Map(),
  configs: new Set(),
  acls: new Set(),
  brokers: false,
  features: false,
};

export class TestConsumerGroups {
  readonly runtime: TestRuntime<GroupRecord>;
  store!: GroupStore;
  groups!: ConsumerGroups;
  classic!: ClassicGroups;
  private readonly config: BrokerConfig;
  private readonly groupConfigs = new Map<string, ReadonlyMap<string, string>>();
  private readonly topics = new Map<string, TopicImage>();
  private racks: readonly (string | null)[] = [];

  /**
   * `onStart` is called whenever the groups are created with empty state, so that a test can modify
   * them.
   */
  constructor(
    config: Readonly<Record<string, string>> = {},
    seed = 1,
    private readonly onStart: (test: TestConsumerGroups) => void = () => {},
  ) {
    this.config = new BrokerConfig(new Map(Object.entries(config)));
    this.runtime = new TestRuntime(seed);
    this.start();
  }

  /** Recreates the groups with empty state, keeping the clock. */
  private start(): void {
    const { runtime } = this;
    runtime.context.timers.cancelAll();
    this.store = new GroupStore();
    const environment: GroupEnvironment = {
      context: runtime.context,
      settings: new GroupSettings(this.config, () => runtime.image),
      groups: this.store,
    };
    this.groups = new ConsumerGroups(environment);
    this.classic = new ClassicGroups(environment);
    connectProtocols(environment, this.classic, this.groups);
    runtime.replay = (record) => {
      if (record.type === "GroupMetadata") this.classic.replay(record);
      else this.groups.replay(record as ConsumerGroupRecord);
    };
    this.onStart(this);
  }

  /**
   * Compacts the records like the log cleaner: keeps the last record of each key unless it is a
   * tombstone.
   */
  compact(): void {
    const { records } = this.runtime;
    const last = new Map(
      records.map((record) => [`${record.type} ${JSON.stringify(record.key)}`, record]),
    );
    const retained = records.filter((record) => record.value !== null && isLast(record));
    function isLast(record: GroupRecord): boolean {
      return last.get(`${record.type} ${JSON.stringify(record.key)}`) === record;
    }
    records.splice(0, records.length, ...retained);
  }

  /** Reloads the state by encoding, decoding and replaying all records. */
  restart(): void {
    this.start();
    for (const record of this.runtime.records) {
      const { key, value } = groupRecords.encode(record);
      this.runtime.replay(groupRecords.decode(key, value), 0, -1);
    }
    this.classic.onLoaded();
    this.groups.onLoaded();
  }

  /** Advances the clock and runs the timers that are due. */
  advance(ms: number): void {
    this.runtime.clock.advance(ms);
  }

  // Metadata.

  setRacks(...racks: (string | null)[]): void {
    this.racks = racks;
  }

  topicId(name: string): string {
    return this.topics.get(name)!.id;
  }

  topicNames(): string[] {
    return [...this.topics.keys()];
  }

  partitionCount(name: string): number {
    return this.topics.get(name)?.partitions.length ?? 0;
  }

  /** Creates a topic or adds partitions to it. Partitions are placed on the brokers round-robin. */
  setTopic(name: string, partitions: number): void {
    const id = this.topics.get(name)?.id ?? randomUuid(this.runtime.context.random);
    const brokers = Math.max(1, this.racks.length);
    const replicas = Array.from({ length: partitions }, (_, p) => [p % brokers]);
    this.topics.set(name, topicImage(name, id, replicas));
    this.publishImage({ topics: new Set([id]) });
  }

  deleteTopic(name: string): void {
    const topic = this.topics.get(name)!;
    this.topics.delete(name);
    this.publishImage({ removedTopics: new Map([[topic.id, topic]]) });
  }

  /** Sets a group's configs (`IncrementalAlterConfigs` on GROUP). */
  setGroupConfigs(groupId: string, values: Readonly<Record<string, string>>): void {
    const key = configResourceKey(ConfigResourceType.GROUP, groupId);
    this.groupConfigs.set(key, new Map(Object.entries(values)));
    this.publishImage({ configs: new Set([key]) });
  }

  private publishImage(changes: Partial<ImageChanges>): void {
    const { runtime } = this;
    const image = imageOf([...this.topics.values()], this.racks, runtime.image.offset + 1);
    runtime.image = { ...image, configs: new Map(this.groupConfigs) };
    this.groups.onImage(runtime.image, { ...NO_CHANGES, ...changes });
  }

  // Members.

  /** Sends a heartbeat, by default for `GROUP_ID`. */
  heartbeat(
    fields: HeartbeatFields,
    origin: Partial<RequestOrigin> = {},
  ): ConsumerGroupHeartbeatResponse {
    const request: ConsumerGroupHeartbeatRequest = {
      groupId: GROUP_ID,
      memberEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: -1,
      subscribedTopicNames: null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: null,
      ...fields,
    };
    const from = { clientId: "client", clientHost: "/127.0.0.1", version: 1, ...origin };
    return this.runtime.run(this.groups.heartbeat(from, request));
  }

  join(memberId: string, fields: Partial<HeartbeatFields> = {}): ConsumerGroupHeartbeatResponse {
    return this.heartbeat({
      memberId,
      memberEpoch: 0,
      rebalanceTimeoutMs: 60_000,
      topicPartitions: [],
      subscribedTopicNames: fields.subscribedTopicRegex === undefined ? ["topic"] : null,
      ...fields,
    });
  }

  /** Returns a consumer group. Throws if it does not exist or is of another type. */
  group(groupId: string = GROUP_ID): ConsumerGroup {
    const group: Group = this.store.require(groupId);
    if (group instanceof ConsumerGroup) return group;
    throw new Error(`${groupId} is a ${group.kind} group`);
  }

  /** Returns a classic group. Throws if it does not exist or is of another type. */
  classicGroup(groupId: string = GROUP_ID): ClassicGroup {
    const group: Group = this.store.require(groupId);
    if (group instanceof ClassicGroup) return group;
    throw new Error(`${groupId} is a ${group.kind} group`);
  }
}

/** Returns a response's assignment by topic id, or null if it has none. */
export function assignedIn(
  response: ConsumerGroupHeartbeatResponse,
): Record<string, readonly number[]> | null {
  const topics = response.assignment?.topicPartitions;
  if (topics === undefined) return null;
  return Object.fromEntries(topics.map(({ topicId, partitions }) => [topicId!, partitions!]));
}
