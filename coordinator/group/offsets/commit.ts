/** Handles OffsetCommit (8): validates the committer and builds the offset records. */
import type { Steps } from "../../../lib/async/steps.ts";
import type { OffsetOrigin } from "../../../protocol/data/offset_origin.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type {
  OffsetCommitRequest,
  OffsetCommitResponse,
} from "../../../protocol/messages/08_offset_commit.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { CommitPartitionCheck, Group, RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { NO_EXPIRY, offsetRecord } from "./committed_offset.ts";
import { commitOrigin } from "./mirror_ownership.ts";
import type { OffsetStore } from "./offset_store.ts";

/** The side effects that commits have on groups. */
export interface OffsetHooks {
  /** Creates and stores a simple group for a commit by a non-member. */
  createGroup(groupId: string): Group;
  /** Called when a member commits, which counts as a heartbeat. */
  onCommitted(group: Group, memberId: string): void;
}

/** The `retentionTimeMs` value that selects the broker's retention. */
const BROKER_RETENTION = -1;

/** From this version on, clients understand GROUP_ID_NOT_FOUND (KIP-848). */
const GROUP_ID_NOT_FOUND_VERSION = 9;

const ALLOW_ALL_PARTITIONS: CommitPartitionCheck = () => {};

/** Only non-members can commit to a group that does not exist. */
function validateUnknownGroup(
  { version }: RequestOrigin,
  { groupId, generationIdOrMemberEpoch }: OffsetCommitRequest,
): CommitPartitionCheck {
  if (generationIdOrMemberEpoch < 0) return ALLOW_ALL_PARTITIONS;
  if (version < GROUP_ID_NOT_FOUND_VERSION) throw new KafkaError("ILLEGAL_GENERATION");
  throw new KafkaError("GROUP_ID_NOT_FOUND", `Group ${groupId} not found.`);
}

function validateCommit(
  group: Group,
  hooks: OffsetHooks,
  { version }: RequestOrigin,
  { memberId, groupInstanceId, generationIdOrMemberEpoch }: OffsetCommitRequest,
): CommitPartitionCheck {
  const check = group.checkOffsetCommit({
    memberId,
    instanceId: groupInstanceId,
    generationOrEpoch: generationIdOrMemberEpoch,
    isTransactional: false,
    version,
  });
  // In consumer groups, a commit does not count as a heartbeat.
  if (group.kind === "classic" && group.hasMember(memberId)) hooks.onCommitted(group, memberId);
  return check;
}

/** Checks `offset.metadata.max.bytes`. Like Kafka, counts UTF-16 code units rather than bytes. */
export function isMetadataTooLong(
  metadata: string | null,
  { settings }: GroupEnvironment,
): boolean {
  return metadata !== null && metadata.length > settings.offsetMetadataBytesMax;
}

type CommitPartition = OffsetCommitRequest["topics"][number]["partitions"][number];

/** Encoded records by topic ID, so that those of a topic that is re-created meanwhile are not used. */
export type PreparedCommit = ReadonlyMap<string, ReadonlyMap<CommitPartition, GroupRecord>>;

/** Each record repeats the group ID, so the records can be far larger than the request. */
const PREPARED_BYTES_MAX = 2 * 1024 * 1024;

/** Longer metadata is encoded only after it has been validated. */
const PREPARED_METADATA_LENGTH_MAX = 4096;

function recordOf(
  { groupId, retentionTimeMs }: OffsetCommitRequest,
  topic: string,
  topicId: string,
  partition: CommitPartition,
  commitTimeMs: number,
  origin?: OffsetOrigin,
): GroupRecord {
  return offsetRecord(groupId, topic, partition.partitionIndex, {
    offset: partition.committedOffset,
    leaderEpoch: partition.committedLeaderEpoch,
    metadata: partition.committedMetadata ?? "",
    commitTimeMs,
    expireTimeMs: retentionTimeMs === BROKER_RETENTION ? NO_EXPIRY : commitTimeMs + retentionTimeMs,
    topicId,
    origin,
  });
}

/** Encodes the records of a large commit in advance, because `commitOffsets` is atomic and cannot yield. */
export function* prepareCommit(
  request: OffsetCommitRequest,
  commitTimeMs: number,
): Steps<PreparedCommit> {
  const prepared = new Map<string, Map<CommitPartition, GroupRecord>>();
  let bytes = 0;
  for (const { name, topicId, partitions } of request.topics) {
    const records = prepared.get(topicId) ?? new Map<CommitPartition, GroupRecord>();
    prepared.set(topicId, records);
    for (const each of partitions) {
      if (bytes > PREPARED_BYTES_MAX) return prepared;
      if ((each.committedMetadata?.length ?? 0) > PREPARED_METADATA_LENGTH_MAX) continue;
      const record = recordOf(request, name, topicId, each, commitTimeMs);
      const encoded = groupRecords.encode(record);
      bytes += encoded.key.length + encoded.value!.length;
      records.set(each, Object.assign(record, { encoded }));
      yield;
    }
  }
  return prepared;
}

/**
 * Commits the offsets in a request whose topics have both names and IDs (see `topics.ts`). Throws
 * the group's validation error, GROUP_ID_NOT_FOUND or ILLEGAL_GENERATION.
 */
export function commitOffsets(
  environment: GroupEnvironment,
  store: OffsetStore,
  hooks: OffsetHooks,
  origin: RequestOrigin,
  request: OffsetCommitRequest,
  prepared?: PreparedCommit,
): CoordinatorResult<GroupRecord, OffsetCommitResponse> {
  const { groupId } = request;
  const group = environment.groups.find(groupId);
  const check = group === undefined
    ? validateUnknownGroup(origin, request)
    : validateCommit(group, hooks, origin, request);
  if (group === undefined) environment.context.budget?.admitNewId();
  const commitTimeMs = environment.context.now();
  const image = environment.context.image();
  const records: GroupRecord[] = [];
  const topics = request.topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map((each) => {
      const { partitionIndex, committedMetadata } = each;
      if (isMetadataTooLong(committedMetadata, environment)) {
        return { partitionIndex, errorCode: ErrorCode.OFFSET_METADATA_TOO_LARGE };
      }
      check(name, topicId, partitionIndex);
      const offsetOrigin = commitOrigin(image, store, groupId, name, partitionIndex);
      const encoded = offsetOrigin ? undefined : prepared?.get(topicId)?.get(each);
      records.push(encoded ?? recordOf(request, name, topicId, each, commitTimeMs, offsetOrigin));
      return { partitionIndex, errorCode: ErrorCode.NONE };
    }),
  }));
  // Replaying the first offset creates a new group. Kafka also creates it if no offset is accepted.
  if (group === undefined && records.length === 0) hooks.createGroup(groupId);
  return { records, response: { topics } };
}
