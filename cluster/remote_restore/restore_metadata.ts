/**
 * Builds the metadata of a restored cluster. Only the restored node is registered, and it is the
 * only member of every ISR. The other brokers start empty, and join the ISRs as they catch up.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { partitionDirectoryName } from "../../storage/topic_partition.ts";
import { PRODUCER_ID_GAP } from "../backup/restored_records.ts";
import { UNASSIGNED_DIRECTORY } from "../directory_ids.ts";
import { areDirectoriesAssigned, partitionRecordVersion } from "../features.ts";
import { imageRecords } from "../image/image_records.ts";
import { type Incarnation, incarnationRecords } from "../image/incarnation.ts";
import { NO_LEADER } from "../image/metadata_image.ts";
import { mirrorSettingsOf } from "../image/mirror_topics.ts";
import { restorePointRecords } from "../image/restore_point.ts";
import type { RestorePlan } from "./plan.ts";
import type { LogsRestoration } from "./restore_logs.ts";
import type { PlannedTopic } from "./topic_plan.ts";

export interface RestoredMetadataOptions {
  readonly plan: RestorePlan;
  readonly restored: LogsRestoration;
  readonly incarnation: Incarnation;
  readonly nodeId: number;
  /** The ID of the log directory that contains the logs. */
  readonly directoryId: string;
  /** The SCRAM credentials of `initial.users`, which apply if no user is restored. */
  readonly initialUsers: readonly MetadataRecord[];
  readonly clock: Clock;
}

/** Returns all records but the feature levels and the registration of the node. */
export function restoredMetadata(options: RestoredMetadataOptions): MetadataRecord[] {
  const { plan, plan: { image }, incarnation, initialUsers } = options;
  const highestProducerId = Math.max(image.nextProducerId, plan.maxProducerId);
  const settings = imageRecords({
    ...image,
    brokers: new Map(),
    controllers: new Map(),
    topicsById: new Map(),
    nextProducerId: highestProducerId + PRODUCER_ID_GAP,
  }).filter(({ type }) => type !== "FeatureLevelRecord");
  return [
    ...plan.topics.flatMap((topic) => topicRecords(topic, options)),
    ...settings,
    ...image.scramCredentials.size === 0 ? initialUsers : [],
    ...incarnationRecords(incarnation),
    ...restorePoint(options),
  ];
}

function restorePoint(
  { plan, restored, directoryId, clock }: RestoredMetadataOptions,
): MetadataRecord[] {
  const topics = plan.topics.map(({ name, id, partitions }) => ({
    name,
    id,
    endOffsets: partitions.map((_, partition) =>
      restored.logs.get(partitionDirectoryName({ topic: name, partition }))!.endOffset
    ),
    incomplete: partitions.flatMap(({ recovery }, index) =>
      recovery?.cutTransactions.length || recovery?.losses.some(({ isTruncated }) => !isTruncated)
        ? [index]
        : []
    ),
  }));
  const hasMirror = mirrorSettingsOf(plan.image) !== null;
  return restorePointRecords(plan.image, {
    id: directoryId,
    topics,
    nowMs: clock.now(),
    hasMirror,
  });
}

/**
 * Partitions have no leader, as after a clean shutdown. If the node is not one of a partition's
 * replicas, it serves the partition until a reassignment has moved the log to them.
 */
function topicRecords(
  { id: topicId, name, partitions }: PlannedTopic,
  { plan: { image }, restored, nodeId, directoryId }: RestoredMetadataOptions,
): MetadataRecord[] {
  const records = partitions.map(({ replicas: assigned }, partition) => {
    const isAssigned = assigned.includes(nodeId);
    const replicas = isAssigned ? [...assigned] : [...assigned, nodeId];
    const directories = replicas.map((id) => id === nodeId ? directoryId : UNASSIGNED_DIRECTORY);
    return metadataRecord("PartitionRecord", partitionRecordVersion(image), {
      topicId,
      partitionId: partition,
      replicas,
      addingReplicas: isAssigned ? [] : [...assigned],
      removingReplicas: isAssigned ? [] : [nodeId],
      isr: [nodeId],
      leader: NO_LEADER,
      leaderEpoch:
        restored.logs.get(partitionDirectoryName({ topic: name, partition }))!.leaderEpoch,
      partitionEpoch: 0,
      directories: areDirectoriesAssigned(image) ? directories : [],
    });
  });
  return [metadataRecord("TopicRecord", 0, { name, topicId }), ...records];
}
