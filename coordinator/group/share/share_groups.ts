/** Manages the share groups of one shard (KIP-932). */
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { mapInSteps, type Steps } from "../../../lib/async/steps.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { ShareGroupDescribeResponse } from "../../../protocol/messages/77_share_group_describe.ts";
import type { GroupEnvironment, GroupStore } from "../group_store.ts";
import { listNamedPartitions, targetFromRecord } from "../modern/assignment.ts";
import { requestMetadataRefreshes } from "../modern/metadata_changes.ts";
import type { MetadataHasher } from "../modern/metadata_hash.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import { GroupLookup } from "./group_lookup.ts";
import { ShareHeartbeats } from "./heartbeat.ts";
import { ShareGroup } from "./share_group.ts";
import { SIMPLE_ASSIGNOR } from "./simple_assignor.ts";
import { StateChanges } from "./state_changes.ts";
import {
  NO_STATE_PARTITIONS,
  statePartitionsFromRecord,
  type TopicEntries,
} from "./state_partitions.ts";
import { newMember, withAssignment, withMetadata } from "./member.ts";

type ShareGroupRecord = Extract<GroupRecord, { type: `ShareGroup${string}` }>;

const DELETED_TOPICS_TIMER = "remove deleted topics from share groups";

export type DescribedShareGroup = NonNullable<ShareGroupDescribeResponse["groups"]>[number];

export class ShareGroups {
  readonly heartbeats: ShareHeartbeats;
  readonly state: StateChanges;
  private readonly lookup: GroupLookup;

  /** `onRebalance` is called when a heartbeat bumps a group epoch. */
  constructor(
    private readonly env: GroupEnvironment,
    hasher: MetadataHasher,
    onRebalance: () => void,
  ) {
    this.lookup = new GroupLookup(env.groups);
    this.heartbeats = new ShareHeartbeats(env, this.lookup, hasher, onRebalance);
    this.state = new StateChanges(env, this.lookup);
  }

  /** Handles ShareGroupDescribe (77). The result has GROUP_ID_NOT_FOUND for any other group type. */
  *describe(groupId: string): Steps<DescribedShareGroup> {
    try {
      return yield* describeGroup(this.lookup.require(groupId), this.env.context.image());
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return { groupId, errorCode: error.code, errorMessage: error.message };
    }
  }

  /** Returns no partitions if there is no such share group. */
  initializedPartitions(groupId: string): TopicEntries {
    return this.env.groups.findOfType(ShareGroup, groupId)?.statePartitions.initialized ??
      new Map();
  }

  replay(record: ShareGroupRecord): void {
    replayShareRecord(this.env.groups, this.lookup, record);
  }

  /** Restarts all sessions. The next heartbeat resumes an interrupted initialization. */
  onLoaded(): void {
    for (const group of this.env.groups.ofType(ShareGroup)) {
      const { groupId } = group;
      // A compacted log does not show which epoch the last initialization had.
      group.lastStateEpoch = group.groupEpoch;
      const timeoutMs = this.env.settings.shareSessionTimeoutMs(groupId);
      for (const memberId of group.members.keys()) {
        this.heartbeats.scheduleSessionTimeout(groupId, memberId, timeoutMs);
      }
    }
    this.removeDeletedTopics();
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    requestMetadataRefreshes(this.env.groups.ofType(ShareGroup), image, changes);
    if (changes.removedTopics.size > 0) this.removeDeletedTopics();
  }

  private removeDeletedTopics(): void {
    const { context, groups } = this.env;
    if (groups.ofType(ShareGroup).next().done) return;
    context.timers.scheduleIfAbsent(DELETED_TOPICS_TIMER, 0, () => {
      context.writeInBackground(this.state.removeDeletedTopics());
      return { records: [], response: undefined };
    });
  }
}

function* describeGroup(group: ShareGroup, image: MetadataImage): Steps<DescribedShareGroup> {
  return {
    groupId: group.groupId,
    groupState: group.stateName,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: SIMPLE_ASSIGNOR,
    members: yield* mapInSteps([...group.members.values()], (member) => ({
      memberId: member.memberId,
      rackId: member.rackId,
      memberEpoch: member.memberEpoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: [...member.subscribedTopicNames],
      assignment: { topicPartitions: listNamedPartitions(member.assigned, image) },
    })),
  };
}

/** Replays share group records. */
function replayShareRecord(
  groups: GroupStore,
  lookup: GroupLookup,
  record: ShareGroupRecord,
): void {
  const group = groups.forReplay(ShareGroup, record);
  if (group === undefined) return;
  const { type, key, value } = record;
  switch (type) {
    case "ShareGroupMetadata":
      if (value === null) return lookup.remove(group);
      group.groupEpoch = value.epoch;
      group.metadataHash = value.metadataHash;
      return;
    case "ShareGroupMemberMetadata": {
      if (value === null) return group.removeMember(key.memberId);
      const before = group.members.get(key.memberId) ?? newMember(key.memberId);
      return group.setMember(withMetadata(before, value));
    }
    case "ShareGroupTargetAssignmentMetadata":
      return group.setTargetMetadata(value);
    case "ShareGroupTargetAssignmentMember":
      return group.setTarget(key.memberId, value && targetFromRecord(value.topicPartitions));
    case "ShareGroupCurrentMemberAssignment": {
      const before = group.members.get(key.memberId);
      if (before === undefined && value === null) return;
      return group.setMember(withAssignment(before ?? newMember(key.memberId), value));
    }
    case "ShareGroupStatePartitionMetadata":
      group.statePartitions = value ? statePartitionsFromRecord(value) : NO_STATE_PARTITIONS;
      if (group.statePartitions.initializing.size > 0) group.lastStateEpoch = group.groupEpoch;
      return;
  }
}
