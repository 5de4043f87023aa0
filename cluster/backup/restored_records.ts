/** Builds the metadata records for the topics and group configs restored from a snapshot. */
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { SnapshotGroup, SnapshotTopic } from "../../storage/backup/manifest.ts";
import { partitionRecordVersion } from "../features.ts";
import { ConfigResourceType, type MetadataImage, NO_LEADER } from "../image/metadata_image.ts";
import { restorePointRecords } from "../image/restore_point.ts";
import { isUnpromoted } from "./snapshot_mirror.ts";

/** The source may have assigned producer IDs after its backup. This gap skips them. */
export const PRODUCER_ID_GAP = 1_000_000_000;

export interface RestoredRecordsOptions {
  readonly topics: readonly SnapshotTopic[];
  readonly groups: readonly SnapshotGroup[];
  readonly nextProducerId: number;
  /** The node that hosts all partitions, its broker epoch, and the ID of its only log directory. */
  readonly nodeId: number;
  readonly brokerEpoch: number;
  readonly directoryId: string;
  readonly image: MetadataImage;
  readonly nowMs: number;
}

/**
 * Returns the topic, config and partition records. Partitions have no leader, as after a clean
 * shutdown, so the first election starts a leader epoch that does not appear in the logs.
 */
export function restoredRecords(options: RestoredRecordsOptions): MetadataRecord[] {
  const { topics, groups, nextProducerId, nodeId, brokerEpoch, image } = options;
  const records = topics.flatMap((topic) => topicRecords(topic, options));
  for (const { groupId, configs } of groups) {
    records.push(...configRecords(ConfigResourceType.GROUP, groupId, configs));
  }
  // Producer IDs that appear in the logs must not be reused.
  if (nextProducerId > image.nextProducerId) {
    const fields = { brokerId: nodeId, brokerEpoch, nextProducerId };
    records.push(metadataRecord("ProducerIdsRecord", 0, fields));
  }
  const ends = topics.map(({ name, id, partitions }) => ({
    name,
    id,
    endOffsets: partitions.map(({ endOffset }) => endOffset),
  }));
  const { directoryId: id, nowMs } = options;
  const hasMirror = topics.some(isUnpromoted);
  return [...records, ...restorePointRecords(image, { id, topics: ends, nowMs, hasMirror })];
}

function configRecords(
  resourceType: number,
  resourceName: string,
  configs: Readonly<Record<string, string>>,
): MetadataRecord[] {
  return Object.entries(configs).map(([name, value]) =>
    metadataRecord("ConfigRecord", 0, { resourceType, resourceName, name, value })
  );
}

function topicRecords(
  { id: topicId, name, configs, partitions }: SnapshotTopic,
  { nodeId, directoryId, image }: RestoredRecordsOptions,
): MetadataRecord[] {
  return [
    metadataRecord("TopicRecord", 0, { name, topicId }),
    ...configRecords(ConfigResourceType.TOPIC, name, configs),
    ...partitions.map(({ partition, leaderEpoch }) =>
      metadataRecord("PartitionRecord", partitionRecordVersion(image), {
        partitionId: partition,
        topicId,
        replicas: [nodeId],
        isr: [nodeId],
        leader: NO_LEADER,
        leaderEpoch,
        partitionEpoch: 0,
        directories: [directoryId],
      })
    ),
  ];
}
