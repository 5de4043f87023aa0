/** A group shard with an in-memory persister, whose clock and metadata the test controls. */
import type { ImageChanges } from "../../../../cluster/image/apply.ts";
import type { TopicImage } from "../../../../cluster/image/metadata_image.ts";
import { BrokerConfig } from "../../../../config/broker_config.ts";
import { Scheduler } from "../../../../lib/async/scheduler.ts";
import { silentLog } from "../../../../lib/logging/log_output.ts";
import { randomUuid } from "../../../../protocol/codec/uuid.ts";
import { type GroupRecord, groupRecords } from "../../../../protocol/group_records/mod.ts";
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../../../protocol/messages/76_share_group_heartbeat.ts";
import type { SharePartitionKey } from "../../../share/persister.ts";
import { MemoryPersister } from "../../../share/testing/memory_persister.ts";
import { imageOf, topicImage } from "../../../testing/images.ts";
import { TestRuntime } from "../../../testing/test_runtime.ts";
import { GroupSettings } from "../../group_settings.ts";
import { GroupShard } from "../../group_shard.ts";
import { ShareGroup } from "../share_group.ts";
import { ShareStateOperations, type ShareStateOperationsOptions } from "../state_operations.ts";

export const GROUP_ID = "g";

const ORIGIN = { clientId: "client", clientHost: "/127.0.0.1", version: 1 };

/** More than the longest chain of promises in an operation. */
const MICROTASKS_MAX = 150;

export class TestShareGroups {
  readonly runtime: TestRuntime<GroupRecord>;
  readonly persister = new MemoryPersister();
  readonly operations: ShareStateOperations;
  readonly topics = new Map<string, TopicImage>();
  shard: GroupShard;
  private readonly settings: GroupSettings;

  constructor(config: Readonly<Record<string, string>> = {}, seed = 1) {
    const runtime = this.runtime = new TestRuntime(seed);
    const values = { "group.share.assignment.interval.ms": "0", ...config };
    const image = () => runtime.image;
    this.settings = new GroupSettings(new BrokerConfig(new Map(Object.entries(values))), image);
    this.shard = this.replayed(runtime.records);
    runtime.replay = (record, offset, producerId) => this.shard.replay(record, offset, producerId);
    const write: ShareStateOperationsOptions["write"] = (_, command) =>
      Promise.try(() => runtime.run(command(this.shard)));
    this.operations = new ShareStateOperations({
      write,
      heartbeat: write,
      persister: this.persister,
      image,
      scheduler: new Scheduler(runtime.clock, queueMicrotask),
      logger: silentLog,
    });
  }

  /** Returns a new shard with the state of the encoded records. It has no timers. */
  replayed(records: readonly GroupRecord[]): GroupShard {
    const shard = new GroupShard(this.runtime.context, this.settings);
    for (const [offset, record] of records.entries()) {
      const { key, value } = groupRecords.encode(record);
      shard.replay(groupRecords.decode(key, value), offset, -1);
    }
    return shard;
  }

  /** Returns the last record of each key, unless it is a tombstone. */
  compacted(): GroupRecord[] {
    const keyOf = ({ type, key }: GroupRecord) => type + JSON.stringify(key);
    const { records } = this.runtime;
    const last = new Map(records.map((record) => [keyOf(record), record]));
    return records.filter((record) => record.value !== null && last.get(keyOf(record)) === record);
  }

  /** Reloads the shard. */
  restart(): void {
    this.runtime.context.timers.cancelAll();
    this.shard = this.replayed(this.runtime.records);
    this.shard.onLoaded();
    this.runtime.clock.advance(0);
  }

  /** Lets the operations run until they wait for the persister. */
  async settle(): Promise<void> {
    for (let i = 0; i < MICROTASKS_MAX; i++) await Promise.resolve();
  }

  get group(): ShareGroup | undefined {
    return this.shard.groups.findOfType(ShareGroup, GROUP_ID);
  }

  key(topic: string, partition: number): SharePartitionKey {
    return { groupId: GROUP_ID, topicId: this.topics.get(topic)!.id, partition };
  }

  /** Creates a topic or adds partitions to it. */
  setTopic(name: string, partitions: number): void {
    const id = this.topics.get(name)?.id ?? randomUuid(this.runtime.context.random);
    this.topics.set(name, topicImage(name, id, Array.from({ length: partitions }, () => [0])));
    this.publish({ topics: new Set([id]) });
  }

  deleteTopic(name: string): void {
    const topic = this.topics.get(name)!;
    this.topics.delete(name);
    this.publish({ removedTopics: new Map([[topic.id, topic]]) });
  }

  private publish(changes: Partial<ImageChanges>): void {
    this.runtime.image = imageOf([...this.topics.values()]);
    this.shard.onImage(this.runtime.image, {
      topics: new Set(),
      removedTopics: new Map(),
      configs: new Set(),
      acls: new Set(),
      brokers: false,
      features: false,
      ...changes,
    });
  }

  /** Sends a heartbeat, by default with the member's current epoch, and lets its effects settle. */
  async heartbeat(
    memberId: string,
    fields: Partial<ShareGroupHeartbeatRequest> = {},
  ): Promise<ShareGroupHeartbeatResponse> {
    const memberEpoch = this.group?.members.get(memberId)?.memberEpoch ?? 1;
    const defaults = { groupId: GROUP_ID, rackId: null, subscribedTopicNames: null };
    const request = { ...defaults, memberId, memberEpoch, ...fields };
    const response = await this.operations.heartbeat(ORIGIN, request);
    await this.settle();
    return response;
  }

  join(memberId: string, topics = ["t"]): Promise<ShareGroupHeartbeatResponse> {
    return this.heartbeat(memberId, { memberEpoch: 0, subscribedTopicNames: topics });
  }

  leave(memberId: string): Promise<ShareGroupHeartbeatResponse> {
    return this.heartbeat(memberId, { memberEpoch: -1 });
  }

  /** Returns a member's partitions, as `topic-partition`. */
  assigned(memberId: string): string[] {
    const { topicsById } = this.runtime.image;
    return [...this.group!.requireMember(memberId).assigned].flatMap(([topicId, partitions]) =>
      Array.from(partitions, (partition) => `${topicsById.get(topicId)?.name}-${partition}`)
    ).sort();
  }

  alter(topic: string, partition: number, startOffset: number) {
    const offsets = { name: topic, offsets: new Map([[partition, startOffset]]) };
    return this.operations.alterOffsets(GROUP_ID, new Map([[this.topics.get(topic)!.id, offsets]]));
  }
}
