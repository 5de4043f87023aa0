/** A test harness for the offsets of one shard, with fake groups and an in-memory log. */
import { applyRecords } from "../../../../cluster/image/apply.ts";
import { mirrorTopicRecords, newMirrorTopic } from "../../../../cluster/mirror/state_records.ts";
import type { MirrorState } from "../../../../config/mirror/model.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../../../config/broker_config.ts";
import { runToCompletion } from "../../../../lib/async/steps.ts";
import { ZERO_UUID } from "../../../../protocol/codec/uuid.ts";
import { type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import { type GroupRecord, groupRecords } from "../../../../protocol/group_records/mod.ts";
import type {
  OffsetCommitRequest,
  OffsetCommitResponse,
} from "../../../../protocol/messages/08_offset_commit.ts";
import { NO_PRODUCER_ID } from "../../../runtime/shard.ts";
import { TestRuntime } from "../../../testing/test_runtime.ts";
import type {
  CommitOrigin,
  CommitPartitionCheck,
  Group,
  GroupKind,
  ListedGroup,
  OffsetExpiry,
  RequestOrigin,
} from "../../group.ts";
import { GroupSettings } from "../../group_settings.ts";
import { GroupStore } from "../../group_store.ts";
import type { FetchedGroup } from "../responses.ts";
import { type OffsetRecord, offsetRecord, offsetTombstone } from "../committed_offset.ts";
import type { DeletedTopic } from "../deletion.ts";
import { OffsetManager } from "../offset_manager.ts";

export const GROUP = "g";
export const RETENTION_MS = 60_000;
export const METADATA_BYTES_MAX = 8;
/** The default version of OffsetCommit and OffsetFetch requests. */
const VERSION = 9;

/** A group that accepts every request unless configured to fail. It starts as a simple group. */
export class FakeGroup implements Group {
  kind: GroupKind = "classic";
  stateName = "Empty";
  readonly members = new Set<string>();
  readonly subscriptions = new Set<string>();
  /** If set, thrown when validating commits, fetches and deletions. */
  validationError: ErrorName | null = null;
  /** If set, thrown when validating this partition of a commit. */
  rejectedPartition: { readonly partition: number; readonly error: ErrorName } | null = null;
  expiry: OffsetExpiry | null = {
    baseMs: (commitTimeMs) => commitTimeMs,
    retains: (topic) => this.subscriptions.has(topic),
  };
  /** The commits, partitions and fetches that were validated. */
  readonly commits: CommitOrigin[] = [];
  readonly checked: (readonly [topic: string, topicId: string, partition: number])[] = [];
  readonly fetches: (readonly [memberId: string | null, memberEpoch: number])[] = [];

  constructor(readonly groupId: string) {}

  get isEmpty(): boolean {
    return this.members.size === 0;
  }

  get memberCount(): number {
    return this.members.size;
  }

  hasMember(memberId: string): boolean {
    return this.members.has(memberId);
  }

  asListed(): ListedGroup {
    return { groupId: this.groupId };
  }

  private validate(): void {
    if (this.validationError !== null) throw new KafkaError(this.validationError);
  }

  checkOffsetCommit(origin: CommitOrigin): CommitPartitionCheck {
    this.commits.push(origin);
    this.validate();
    return (topic, topicId, partition) => {
      this.checked.push([topic, topicId, partition]);
      const { rejectedPartition } = this;
      if (rejectedPartition?.partition === partition) throw new KafkaError(rejectedPartition.error);
    };
  }

  checkOffsetFetch(memberId: string | null, memberEpoch: number): void {
    this.fetches.push([memberId, memberEpoch]);
    this.validate();
  }

  checkOffsetDelete(): void {
    this.validate();
  }

  checkDelete(): void {
    this.validate();
  }

  isSubscribedTo(topic: string): boolean {
    return this.subscriptions.has(topic);
  }

  offsetExpiry(): OffsetExpiry | null {
    return this.expiry;
  }

  tombstones(): GroupRecord[] {
    return [];
  }

  cancelTimers(): void {}
}

/** A log entry: a record or a transaction marker. */
export type LogEntry =
  | { readonly record: OffsetRecord; readonly producerId: number }
  | { readonly producerId: number; readonly committed: boolean };

/** Offsets by topic and partition. */
export type Topics = Readonly<Record<string, Readonly<Record<number, number>>>>;

export interface CommitOptions {
  readonly groupId?: string;
  readonly memberId?: string;
  readonly instanceId?: string | null;
  readonly generation?: number;
  readonly version?: number;
  readonly retentionTimeMs?: number;
  readonly leaderEpoch?: number;
  readonly metadata?: string | null;
  readonly topicIds?: Readonly<Record<string, string>>;
  readonly topics: Topics;
}

export function originOf({ version = VERSION }: Partial<CommitOptions> = {}): RequestOrigin {
  return { clientId: "client", clientHost: "/127.0.0.1", version };
}

export function commitRequest(options: CommitOptions): OffsetCommitRequest {
  const { metadata = "", leaderEpoch = -1, topicIds = {} } = options;
  return {
    groupId: options.groupId ?? GROUP,
    memberId: options.memberId ?? "",
    groupInstanceId: options.instanceId ?? null,
    generationIdOrMemberEpoch: options.generation ?? -1,
    retentionTimeMs: options.retentionTimeMs ?? -1,
    topics: Object.entries(options.topics).map(([name, partitions]) => ({
      name,
      topicId: topicIds[name] ?? ZERO_UUID,
      partitions: Object.entries(partitions).map(([partition, offset]) => ({
        partitionIndex: Number(partition),
        committedOffset: offset,
        committedLeaderEpoch: leaderEpoch,
        committedMetadata: metadata,
      })),
    })),
  };
}

export class TestOffsets {
  readonly runtime = new TestRuntime<GroupRecord>();
  readonly groups = new GroupStore();
  readonly offsets: OffsetManager;
  /** The members for which `onCommitted` was called. */
  readonly heartbeats: string[] = [];
  readonly log: LogEntry[] = [];
  private readonly settings = new GroupSettings(
    new BrokerConfig(checkBrokerConfigs([
      ["offsets.retention.minutes", `${RETENTION_MS / 60_000}`],
      ["offset.metadata.max.bytes", `${METADATA_BYTES_MAX}`],
    ])),
    () => this.runtime.image,
  );

  constructor() {
    this.offsets = new OffsetManager(
      { context: this.runtime.context, settings: this.settings, groups: this.groups },
      {
        createGroup: (groupId) => this.group(groupId),
        onCommitted: (_, memberId) => this.heartbeats.push(memberId),
      },
    );
    this.runtime.replay = (record) => this.append(record as OffsetRecord);
  }

  /** Returns the group, creating it if needed. */
  group(groupId = GROUP): FakeGroup {
    const existing = this.groups.find(groupId);
    if (existing instanceof FakeGroup) return existing;
    const group = new FakeGroup(groupId);
    this.groups.set(group);
    return group;
  }

  get groupIds(): string[] {
    return Array.from(this.groups.all, ({ groupId }) => groupId);
  }

  /** Appends a record and replays it. */
  append(record: OffsetRecord, producerId = NO_PRODUCER_ID): void {
    this.log.push({ record, producerId });
    this.offsets.replay(record, this.log.length - 1, producerId);
  }

  /** Ends a transaction. */
  end(producerId: number, committed: boolean): void {
    this.log.push({ producerId, committed });
    this.offsets.replayEndTransaction(producerId, committed);
  }

  /** Commits an offset in a transaction, as TxnOffsetCommit does. */
  commitInTransaction(
    producerId: number,
    topic: string,
    partition: number,
    offset: number,
    { groupId = GROUP, topicId = ZERO_UUID } = {},
  ): void {
    const record = offsetRecord(groupId, topic, partition, {
      offset,
      leaderEpoch: -1,
      metadata: "",
      commitTimeMs: this.runtime.clock.now(),
      expireTimeMs: -1,
      topicId,
    });
    this.append(record as OffsetRecord, producerId);
  }

  tombstone(topic: string, partition: number, groupId = GROUP): void {
    this.append(offsetTombstone(groupId, topic, partition) as OffsetRecord);
  }

  /** Deletes the offsets committed so far for these topics. */
  deleteTopics(...topics: readonly Omit<DeletedTopic, "endOffset">[]): void {
    const { endOffset } = this.offsets;
    const deleted = topics.map((topic) => ({ ...topic, endOffset }));
    this.runtime.context.writeInBackground(this.offsets.deleteOffsetsOfTopics(deleted));
  }

  /** Expires offsets as the shard does. Returns the groups that can be deleted. */
  expire(): string[] {
    const deletable: string[] = [];
    for (const { group, records, isDeletable } of this.offsets.expire()) {
      this.runtime.run({ records, response: undefined });
      if (isDeletable) deletable.push(group.groupId);
    }
    return deletable;
  }

  commit(options: CommitOptions): OffsetCommitResponse {
    return this.runtime.run(this.offsets.commit(originOf(options), commitRequest(options)));
  }

  /** Marks a topic as one that a mirror has created. */
  setMirror(topic: string, state: MirrorState): void {
    const { image } = this.runtime;
    const origin = { sourceClusterId: "source", sourceTopicId: null, baseEpoch: 0 };
    const records = mirrorTopicRecords(image, topic, {
      ...newMirrorTopic(image, origin),
      state,
      revision: 0,
    });
    this.runtime.image = applyRecords(image, records, image.offset + records.length, 1).image;
  }

  /** Fetches the given partitions, or all offsets if null. */
  fetch(
    partitions: Readonly<Record<string, readonly number[]>> | null = null,
    { groupId = GROUP, stable = false, topicId = ZERO_UUID, version = VERSION } = {},
  ): FetchedGroup {
    const topics = partitions === null ? null : Object.entries(partitions).map(
      ([name, indexes]) => ({ name, topicId, partitionIndexes: [...indexes] }),
    );
    const group = { groupId, memberId: null, memberEpoch: -1, topics };
    return runToCompletion(this.offsets.fetch(group, stable, version));
  }

  /** Returns a group's committed offsets as `topic-partition: offset` lines. */
  committed(groupId = GROUP): string[] {
    return lines(this.fetch(null, { groupId }));
  }

  /**
   * Returns each group's offsets from both a normal and a stable fetch, which exposes pending
   * offsets.
   */
  state(): Record<string, string[]> {
    return Object.fromEntries(
      this.groupIds.toSorted().map((groupId) => [
        groupId,
        [...this.committed(groupId), ...lines(this.fetch(null, { groupId, stable: true }))].sort(),
      ]),
    );
  }
}

/**
 * Formats a response as `topic-partition: offset` lines, with an error in place of the offset if
 * any.
 */
export function lines({ topics = [], errorCode = 0 }: FetchedGroup): string[] {
  if (errorCode !== 0) return [`error ${errorCode}`];
  return topics.flatMap(({ name, partitions = [] }) =>
    partitions.map(({ partitionIndex, committedOffset, errorCode }) =>
      `${name}-${partitionIndex}: ${errorCode === 0 ? committedOffset : `error ${errorCode}`}`
    )
  );
}

/** Builds a new state by encoding, decoding and replaying a log. */
export function replayed(log: Iterable<readonly [offset: number, entry: LogEntry]>): TestOffsets {
  const test = new TestOffsets();
  for (const [offset, entry] of log) {
    if ("committed" in entry) test.offsets.replayEndTransaction(entry.producerId, entry.committed);
    else {
      const { key, value } = groupRecords.encode(entry.record);
      const record = groupRecords.decode(key, value) as OffsetRecord;
      test.offsets.replay(record, offset, entry.producerId);
    }
  }
  return test;
}
