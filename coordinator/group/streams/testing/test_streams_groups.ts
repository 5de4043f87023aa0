/** A group shard whose clock, topics and log a streams group test controls. */
import type { TopicImage } from "../../../../cluster/image/metadata_image.ts";
import { BrokerConfig } from "../../../../config/broker_config.ts";
import { assert } from "../../../../lib/testing/assert.ts";
import { randomUuid } from "../../../../protocol/codec/uuid.ts";
import { type GroupRecord, groupRecords } from "../../../../protocol/group_records/mod.ts";
import { imageOf, topicImage } from "../../../testing/images.ts";
import { TestRuntime } from "../../../testing/test_runtime.ts";
import { GroupSettings } from "../../group_settings.ts";
import { GroupShard } from "../../group_shard.ts";
import type { HeartbeatResult } from "../heartbeat.ts";
import { checkStreamsGroupHeartbeat } from "../heartbeat_check.ts";
import { StreamsGroup } from "../streams_group.ts";
import { type HeartbeatFields, heartbeatOf } from "./topologies.ts";

export const ORIGIN = { clientId: "client", clientHost: "/127.0.0.1", version: 9 };

const NO_DELAYS = {
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.streams.assignment.interval.ms": "0",
};

export class TestStreamsGroups {
  readonly runtime = new TestRuntime<GroupRecord>();
  shard!: GroupShard;
  /** The topics that the last heartbeat wanted to be created. */
  missingTopics: HeartbeatResult["missingTopics"] = [];
  private readonly topics = new Map<string, TopicImage>();

  constructor(private configs: Readonly<Record<string, string>> = {}) {
    this.restart();
  }

  get group(): StreamsGroup {
    const group = this.shard.groups.find("group");
    assert(group instanceof StreamsGroup, "the streams group does not exist");
    return group;
  }

  /** Loads a new shard from the encoded log, with these additional broker configs. */
  restart(configs: Readonly<Record<string, string>> = {}): void {
    const { runtime } = this;
    this.configs = { ...this.configs, ...configs };
    const config = new BrokerConfig(new Map(Object.entries({ ...NO_DELAYS, ...this.configs })));
    runtime.context.timers.cancelAll();
    this.shard = new GroupShard(runtime.context, new GroupSettings(config, () => runtime.image));
    runtime.replay = (record, offset, producerId) => this.shard.replay(record, offset, producerId);
    runtime.records.forEach((record, offset) => {
      const { key, value } = groupRecords.encode(record);
      runtime.replay(groupRecords.decode(key, value), offset, -1);
    });
    this.shard.onLoaded();
  }

  /** Keeps only the last record of each key, like the log cleaner. */
  compact(): void {
    const { records } = this.runtime;
    const keyOf = ({ type, key }: GroupRecord) => `${type} ${JSON.stringify(key)}`;
    const last = new Map(records.map((record) => [keyOf(record), record]));
    records.splice(0, Infinity, ...records.filter((record) => last.get(keyOf(record)) === record));
  }

  partitionCount(name: string): number {
    return this.topics.get(name)?.partitions.length ?? 0;
  }

  /** Creates or resizes a topic, or deletes it if `partitions` is 0. */
  setTopic(name: string, partitions: number): void {
    const { runtime, topics } = this;
    const id = topics.get(name)?.id ?? randomUuid(runtime.context.random);
    const topic = topicImage(name, id, Array.from({ length: partitions }, () => [0]));
    if (partitions > 0) topics.set(name, topic);
    else topics.delete(name);
    runtime.image = imageOf([...topics.values()]);
    this.shard.onImage(runtime.image, {
      topics: new Set(partitions > 0 ? [id] : []),
      removedTopics: new Map(partitions > 0 ? [] : [[id, topic]]),
      configs: new Set(),
      acls: new Set(),
      brokers: false,
      features: false,
    });
  }

  createMissingTopics(): void {
    for (const { name, partitions } of this.missingTopics) this.setTopic(name, partitions);
  }

  heartbeat(fields: HeartbeatFields, version = 1): HeartbeatResult["response"] {
    const request = heartbeatOf(fields);
    checkStreamsGroupHeartbeat(request);
    const result = this.runtime.run(this.shard.streams.heartbeat({ ...ORIGIN, version }, request));
    this.missingTopics = result.missingTopics;
    return result.response;
  }

  advance(ms: number): void {
    this.runtime.clock.advance(ms);
  }
}
