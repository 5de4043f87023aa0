/** Applies a PartitionChangeRecord to a partition. */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import type { MetadataRecordData } from "../../protocol/metadata_records/mod.ts";
import type { PartitionImage } from "./metadata_image.ts";

/** Sentinel values for unchanged fields. */
export const NO_LEADER_CHANGE = -2;
const NO_RECOVERY_STATE_CHANGE = -1;

export function changedPartition(
  old: PartitionImage,
  data: MetadataRecordData<"PartitionChangeRecord">,
): PartitionImage {
  const replicas = data.replicas ?? old.replicas;
  const setsLeader = data.leader !== NO_LEADER_CHANGE;
  return {
    replicas,
    directories: directoriesFor(data.directories ?? old.directories, replicas),
    isr: data.isr ?? old.isr,
    removingReplicas: data.removingReplicas ?? old.removingReplicas,
    addingReplicas: data.addingReplicas ?? old.addingReplicas,
    leader: setsLeader ? data.leader : old.leader,
    leaderRecoveryState: data.leaderRecoveryState === NO_RECOVERY_STATE_CHANGE
      ? old.leaderRecoveryState
      : data.leaderRecoveryState,
    leaderEpoch: setsLeader ? old.leaderEpoch + 1 : old.leaderEpoch,
    partitionEpoch: old.partitionEpoch + 1,
    elr: data.eligibleLeaderReplicas ?? old.elr,
    lastKnownElr: data.lastKnownElr ?? old.lastKnownElr,
  };
}

/** Records older than metadata version 3.7-IV2 have no directory IDs. */
export function directoriesFor(
  directories: readonly string[],
  replicas: readonly number[],
): readonly string[] {
  return directories.length === replicas.length ? directories : replicas.map(() => ZERO_UUID);
}
