/**
 * Builds the metadata of a restored cluster. Only the restored node is registered, and it is the
 * only member of every ISR. The other brokers start empty, and join the ISRs as they catch up.
 */
import { FIRST_SCHEMA_ID, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { partitionDirectoryName } from "../../storage/topic_partition.ts";
import { UNASSIGNED_DIRECTORY } from "../directory_ids.ts";
import { areDirectoriesAssigned, partitionRecordVersion } from "../features.ts";
import { imageRecords } from "../image/image_records.ts";
import { type Incarnation, incarnationRecords } from "../image/incarnation.ts";
import { ConfigResourceType, configsOf, NO_LEADER } from "../image/metadata_image.ts";
import { type PlannedTopic, type RestorePlan, withTopicConfig } from "./plan.ts";
import type { LogsRestoration } from "./restore_logs.ts";

/** The old cluster may have assigned IDs after its last checkpoint and upload. These gaps skip them. */
const PRODUCER_ID_GAP = 1_000_000_000;
const SCHEMA_ID_GAP = 10_000;

export interface RestoredMetadataOptions {
  readonly plan: RestorePlan;
  readonly restored: LogsRestoration;
  readonly incarnation: Incarnation;
  readonly nodeId: number;
  /** The ID of the log directory that contains the logs. */
  readonly directoryId: string;
  /** The SCRAM credentials of `initial.users`, which apply if the checkpoint provides no secrets. */
  readonly initialUsers: readonly MetadataRecord[];
}

/** Returns the ID of the next new schema, or null if the cluster has no `_schemas` topic. */
export function firstSchemaId({ image }: RestorePlan, restored: LogsRestoration): number | null {
  if (!image.topicsByName.has(SCHEMAS_TOPIC)) return null;
  const configured = configsOf(image, ConfigResourceType.TOPIC, SCHEMAS_TOPIC).get(FIRST_SCHEMA_ID);
  return Math.max(Number(configured ?? 0), restored.highestSchemaId) + SCHEMA_ID_GAP;
}

/** Returns all records but the feature levels and the registration of the node. */
export function restoredMetadata(options: RestoredMetadataOptions): MetadataRecord[] {
  const { plan, plan: { checkpoint }, restored, incarnation, initialUsers } = options;
  const schemaId = firstSchemaId(plan, restored);
  const image = schemaId === null
    ? plan.image
    : withTopicConfig(plan.image, SCHEMAS_TOPIC, FIRST_SCHEMA_ID, String(schemaId));
  const highestProducerId = restored.logs.values().reduce(
    (highest, { maxProducerId }) => Math.max(highest, maxProducerId),
    Math.max(image.nextProducerId, plan.maxProducerId),
  );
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
    ...checkpoint.omittedSecrets > 0 || checkpoint.isKeyMissing ? initialUsers : [],
    ...incarnationRecords(incarnation),
  ];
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
