/**
 * Makes the groups of a restored log directory consistent with its topics, before a node uses it. Each
 * log may end at a different moment, whether it comes from the object store or from a snapshot.
 */
import { GROUP_METADATA_TOPIC, SHARE_GROUP_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { hashOf } from "../../../lib/crypto/java_hash.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import { shareRecords } from "../../../protocol/share_records/mod.ts";
import {
  HIGH_WATERMARK_CHECKPOINT,
  readOffsetCheckpoint,
  RECOVERY_POINT_CHECKPOINT,
  writeOffsetCheckpoint,
} from "../../../storage/text_formats.ts";
import { RestoredShareGroups } from "../share_corrections.ts";
import type { EncodedRecord } from "../../../protocol/coordinator_record.ts";
import { decodeCommit, encodeCommit, type OffsetReset, unlessUnknown } from "./commits.ts";
import { ConsumerOffsets, type Correction } from "./consumer_offsets.ts";
import {
  type LogOptions,
  RestoredLog,
  type RestoredLogs,
  type RestoredTopic,
} from "./restored_log.ts";
import { StreamsHistory } from "./streams_history.ts";
import { StreamsRollback } from "./streams_rollback.ts";
import { applicationIds, invalidateLocalState, streamsTopicsOf } from "./streams_topics.ts";

/** The version that Kafka writes. */
const GROUP_VALUE_VERSION = 3;

/** In the order in which a coordinator writes their tombstones. */
const MEMBER_RECORDS: readonly GroupRecord["type"][] = [
  "ShareGroupCurrentMemberAssignment",
  "ShareGroupTargetAssignmentMember",
  "ShareGroupMemberMetadata",
];

export interface ReconciledGroups {
  readonly offsetResets: readonly OffsetReset[];
  readonly warnings: readonly string[];
}

/** The logs must be closed and have their checkpoints. */
export async function reconcileGroups(
  options: LogOptions,
  directory: string,
  topics: readonly RestoredTopic[],
): Promise<ReconciledGroups> {
  const logs = new Map(topics.map((topic) => [
    topic.name,
    topic.partitions.map((_, index) => new RestoredLog(options, directory, topic, index)),
  ]));
  const groups = new GroupReconciliation(options, logs);
  const partitions = logs.get(GROUP_METADATA_TOPIC) ?? [];
  const applications = Map.groupBy(
    applicationIds(logs),
    (id) => hashOf(id) % partitions.length,
  );
  for (const log of partitions) {
    await groups.correctOffsets(log, applications.get(log.partition) ?? []);
    await log.append(memberRemovals(log, options.clock.now()));
  }
  await groups.correctShareGroups();
  updateCheckpoints(options, directory, [...logs.values()].flat());
  return { offsetResets: groups.offsetResets, warnings: groups.warnings };
}

class GroupReconciliation {
  readonly offsetResets: OffsetReset[] = [];
  readonly warnings: string[] = [];

  constructor(private readonly options: LogOptions, private readonly logs: RestoredLogs) {}

  async correctOffsets(log: RestoredLog, applications: readonly string[]): Promise<void> {
    const { logs } = this;
    const consumers = new ConsumerOffsets(logs);
    const histories = new Map(applications.map((id) => [id, new StreamsHistory(log)]));
    for (const records of log.committedBatches()) {
      if (records.length === 0) continue;
      const step = { baseOffset: records[0].offset, timeMs: records[0].timestamp };
      for (const { key, value } of records.flatMap((record) => decodeCommit(record) ?? [])) {
        consumers.replay({ key, value });
        const source = logs.get(key.topic)?.[key.partition];
        const history = histories.get(key.group);
        if (source !== undefined) history?.replay(step, source, value);
        else if (value?.metadata) history?.missingTopics.add(key.topic);
        else history?.missingTopics.delete(key.topic);
      }
    }
    for (const [id, history] of histories) {
      const topics = streamsTopicsOf(id, logs, history);
      if (topics === null) continue;
      const rollback = new StreamsRollback(id, topics, history, logs);
      await rollback.run();
      const corrections = rollback.corrections.map((each) => consumers.withOrigin(each));
      await this.commit(log, corrections);
      await this.commit(log, rollback.afterUndo.map((each) => consumers.withOrigin(each)));
      await invalidateLocalState(topics, randomUuid(this.options.random));
      for (const value of corrections) consumers.replay({ key: value.key, value });
      this.warnings.push(...rollback.warnings);
    }
    await this.commit(log, [...consumers.corrections()]);
  }

  private async commit(log: RestoredLog, corrections: readonly Correction[]): Promise<void> {
    const nowMs = this.options.clock.now();
    await log.append(corrections.map((each) => encodeCommit(each.key, each, this.logs, nowMs)));
    for (const { key: { group, topic, partition }, offset: to, from = to } of corrections) {
      if (to < from) this.offsetResets.push({ group, topic, partition, from, to });
    }
  }

  async correctShareGroups(): Promise<void> {
    const groups = this.logs.get(GROUP_METADATA_TOPIC) ?? [];
    const states = this.logs.get(SHARE_GROUP_STATE_TOPIC) ?? [];
    const restored = new RestoredShareGroups();
    replay(groups, (key, value, i) => restored.replayGroup(groupRecords.decode(key, value), i));
    replay(states, (key, value, i) => restored.replayState(shareRecords.decode(key, value), i));
    const byId = new Map(this.logs.values().map(([{ topic }]) => [topic.id, topic]));
    const corrections = restored.corrections(
      (topicId, partition) => byId.get(topicId)?.partitions[partition]?.endOffset,
      this.options.clock.now(),
    );
    for (const [index, records] of corrections.groups) await groups[index].append(records);
    for (const [index, records] of corrections.states) await states[index].append(records);
    for (const { key: { groupId: group, topicId, partition }, from, to } of corrections.resets) {
      this.offsetResets.push({ group, topic: byId.get(topicId)!.name, partition, from, to });
    }
    for (const [group, keys] of Map.groupBy(corrections.lost, ({ groupId }) => groupId)) {
      const names = keys.map(({ topicId, partition }) => `${byId.get(topicId)!.name}:${partition}`);
      this.warnings.push(
        `Share group ${group} has lost its progress, and starts at its share.auto.offset.reset. To skip ` +
          `no record, run "takhin group reset-offsets ${group} --share --topic ${
            names.join(" --topic ")
          } ` +
          '--to-earliest --execute" before its consumers start.',
      );
    }
  }
}

function replay(
  logs: readonly RestoredLog[],
  each: (key: Uint8Array, value: Uint8Array | null, index: number) => void,
): void {
  for (const log of logs) {
    for (const { key, value } of log.committedRecords()) {
      if (key !== null) unlessUnknown(() => each(key, value, log.partition));
    }
  }
}

function updateCheckpoints(
  { files }: LogOptions,
  directory: string,
  logs: readonly RestoredLog[],
): void {
  const grown = logs.filter(({ endOffset, restored }) => endOffset > restored.endOffset);
  if (grown.length === 0) return;
  for (const file of [RECOVERY_POINT_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT]) {
    const path = joinPath(directory, file);
    const offsets = new Map(readOffsetCheckpoint(files, path));
    for (const { name, topic, partition, endOffset: offset } of grown) {
      offsets.set(name, { partition: { topic: topic.name, partition }, offset });
    }
    writeOffsetCheckpoint(files, path, offsets.values());
  }
}

/**
 * Removes the members of restored groups. They belong to the old cluster, and until their sessions timed
 * out they would block rebalances, and the offset resets that follow a restore. Returns the records that
 * empty the classic groups and the share groups in a partition of `__consumer_offsets`.
 */
function memberRemovals(log: RestoredLog, nowMs: number): EncodedRecord[] {
  const removals = new Map<string, EncodedRecord & { readonly order: number }>();
  for (const { key, value } of log.committedRecords()) {
    const record = key && unlessUnknown(() => groupRecords.decode(key, value));
    if (key === null || record === null) continue;
    const order = MEMBER_RECORDS.indexOf(record.type);
    if (order < 0 && record.type !== "GroupMetadata") continue;
    removals.delete(key.toHex());
    if (record.value === null) continue;
    if (record.type !== "GroupMetadata") {
      removals.set(key.toHex(), { key: key.slice(), value: null, order });
    } else if (record.value.members.length > 0) {
      const { protocolType, generation } = record.value;
      const empty = {
        protocolType,
        generation: generation + 1,
        protocol: null,
        leader: null,
        currentStateTimestamp: nowMs,
        members: [],
      };
      const encoded = groupRecords.encode(
        groupRecords.record("GroupMetadata", record.key, empty, GROUP_VALUE_VERSION),
      );
      removals.set(key.toHex(), { ...encoded, order });
    }
  }
  return [...removals.values()].sort((a, b) => a.order - b.order);
}
