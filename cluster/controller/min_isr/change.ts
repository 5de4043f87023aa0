/**
 * Updates the eligible leader replicas (ELR, KIP-966) when `min.insync.replicas` changes.
 *
 * ELR members hold every committed record because a leader commits nothing while its ISR is below
 * the minimum. Kafka clears the ELR on any change, which leaves a leaderless partition without a
 * candidate. Replay must match Kafka's, so the same batch clears the ELR and then restores it for
 * partitions that still cannot commit.
 */
import { numberOf } from "../../../config/parse.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { type MetadataRecord, metadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { isElrEnabled, partitionRecordVersion } from "../../features.ts";
import {
  ConfigResourceType,
  configsOf,
  NO_LEADER,
  type PartitionImage,
} from "../../image/metadata_image.ts";
import type { ControllerContext } from "../operation.ts";
import { minIsrOf, resolveTopicConfig } from "../topic_config_values.ts";

const MIN_ISR = "min.insync.replicas";

/** The topic name in a ClearElrRecord that applies to every topic. */
const ALL_TOPICS = "";

interface RestoredElr {
  readonly eligibleLeaderReplicas?: readonly number[];
  readonly lastKnownElr?: readonly number[];
}

/** The records that must follow `configRecords` in the same batch. */
export function* minIsrChangeRecords(
  configRecords: readonly MetadataRecord[],
  context: ControllerContext,
): Steps<MetadataRecord[]> {
  const { image } = context;
  const changed = changedValues(configRecords);
  if (changed.size === 0 || !isElrEnabled(image)) return [];
  const records: MetadataRecord[] = Array.from(
    changed.keys(),
    (topicName) => metadataRecord("ClearElrRecord", 0, { topicName }),
  );
  const version = partitionRecordVersion(image);
  const newDefault = changed.get(ALL_TOPICS) ??
    resolveTopicConfig(MIN_ISR, new Map(), context).value!;
  for (const name of changed.has(ALL_TOPICS) ? image.topicsByName.keys() : changed.keys()) {
    const { id: topicId, partitions } = image.topicsByName.get(name)!;
    const override = changed.has(name)
      ? changed.get(name)
      : configsOf(image, ConfigResourceType.TOPIC, name).get(MIN_ISR);
    const before = minIsrOf(name, context);
    const after = numberOf(override ?? newDefault);
    for (const [partitionId, partition] of partitions.entries()) {
      yield;
      const change = partitionChange(partition, before, after);
      if (change === null) continue;
      const data = { topicId, partitionId, ...change };
      records.push(metadataRecord("PartitionChangeRecord", version, data));
    }
  }
  return records;
}

/** New values by topic name, or by `ALL_TOPICS` for the cluster default. Null deletes an override. */
function changedValues(records: readonly MetadataRecord[]): Map<string, string | null> {
  const values = new Map<string, string | null>();
  for (const { type, data } of records) {
    if (type !== "ConfigRecord" || data.name !== MIN_ISR) continue;
    const isTopic = data.resourceType === ConfigResourceType.TOPIC;
    values.set(isTopic ? data.resourceName : ALL_TOPICS, data.value);
  }
  return values;
}

/** The fields of the partition's PartitionChangeRecord, or null if it needs none. */
function partitionChange(
  { replicas, isr, elr, lastKnownElr, leader }: PartitionImage,
  minIsrBefore: number,
  minIsrAfter: number,
): RestoredElr | null {
  const before = Math.min(minIsrBefore, replicas.length);
  const after = Math.min(minIsrAfter, replicas.length);
  const cannotCommit = isr.length < Math.min(before, after);
  if (cannotCommit && elr.length + lastKnownElr.length > 0) {
    return { eligibleLeaderReplicas: elr, lastKnownElr };
  }
  // An AlterPartition response can overtake the metadata log. The leader would then commit under the old minimum
  // while the controller records an ELR under the new one. An empty change bumps the partition epoch, so the
  // leader cannot change the ISR until it has replayed this batch.
  return after > before && leader !== NO_LEADER ? {} : null;
}
