/** Bumps a streams group's epoch when the assignor's inputs change, and computes its target. */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { appendTargetRecords, updateGroupEpoch } from "../modern/epochs.ts";
import type { MetadataHasher } from "../modern/metadata_hash.ts";
import { FIRST_EPOCH } from "../modern/modern_group.ts";
import type { StreamsMember } from "./member.ts";
import { type AssignmentInputs, epochRecord, TARGET_FORMAT } from "./records.ts";
import { assignTasks } from "./sticky_assignor.ts";
import { initialDelayKey, NOT_VALIDATED, StreamsGroup } from "./streams_group.ts";
import { NO_TARGET_TASKS, type TargetTasks } from "./tasks.ts";
import { type ConfiguredTopology, configureTopology } from "./topology/configured_topology.ts";
import { type Status, StatusCode } from "./topology/status.ts";
import type { Topology } from "./topology/topology.ts";

/** The assignor's inputs as they are now, which may be ahead of the group's records. */
export interface CurrentInputs extends AssignmentInputs {
  readonly configured: ConfiguredTopology;
}

export interface MemberTarget {
  readonly targetEpoch: number;
  readonly target: TargetTasks;
  /** Set if the group epoch has no target assignment yet. */
  readonly delay?: Status;
}

function delayedBy(cause: string): Status {
  const statusDetail = `Assignment delayed due to the configured ${cause}.`;
  return { statusCode: StatusCode.ASSIGNMENT_DELAYED, statusDetail };
}

export class Rebalancing {
  constructor(
    private readonly env: GroupEnvironment,
    private readonly hasher: MetadataHasher,
    private readonly onRebalance: () => void,
  ) {}

  /** Throws STREAMS_INVALID_TOPOLOGY if the topology's partition counts cannot be derived. */
  currentInputs(group: StreamsGroup, topology: Topology): CurrentInputs {
    const { context, settings } = this.env;
    const isFresh = group.configured !== null && !group.needsMetadataRefresh(context.now());
    const metadataHash = isFresh ? group.metadataHash : this.hasher.hash(topology.requiredTopics);
    if (group.cache?.metadataHash !== metadataHash) {
      const { topicsByName } = context.image();
      const partitionCount = (topic: string) => topicsByName.get(topic)?.partitions.length;
      group.cache = { metadataHash, configured: configureTopology(topology, partitionCount) };
    }
    const { configured } = group.cache;
    return {
      metadataHash,
      configured,
      validatedTopologyEpoch: configured.problem === null ? topology.epoch : NOT_VALIDATED,
      standbyReplicas: settings.streamsStandbyReplicas(group.groupId),
    };
  }

  /** Returns the group epoch, which is bumped if a member or any other input has changed. */
  updateEpoch(
    group: StreamsGroup,
    inputs: CurrentInputs,
    memberChanged: boolean,
    records: GroupRecord[],
  ): number {
    const groupEpoch = updateGroupEpoch(group, {
      bump: memberChanged || inputs.validatedTopologyEpoch !== group.validatedTopologyEpoch ||
        inputs.standbyReplicas !== group.standbyReplicas ||
        inputs.metadataHash !== group.metadataHash,
      nowMs: this.env.context.now(),
      metadataHash: () => inputs.metadataHash,
      epochRecord: (epoch) => epochRecord(group.groupId, epoch, inputs),
    }, records);
    if (groupEpoch > group.groupEpoch) this.onRebalance();
    return groupEpoch;
  }

  /** Returns a member's target, after computing the group's target assignment if that is due. */
  updateTarget(
    group: StreamsGroup,
    member: StreamsMember,
    groupEpoch: number,
    inputs: CurrentInputs,
    records: GroupRecord[],
  ): MemberTarget {
    const { groupId, assignmentEpoch: targetEpoch } = group;
    if (group.isEmpty) this.startInitialDelay(groupId);
    if (this.env.context.timers.has(initialDelayKey(groupId))) {
      const delay = delayedBy("initial rebalance delay");
      // An interrupted deletion leaves an assignment epoch of -1, which would tell the member to leave.
      return { targetEpoch: Math.max(targetEpoch, FIRST_EPOCH), target: NO_TARGET_TASKS, delay };
    }
    const target = group.targetOf(member.memberId) ?? NO_TARGET_TASKS;
    if (targetEpoch >= groupEpoch) return { targetEpoch, target };
    if (!this.mayAssign(group)) {
      return { targetEpoch, target, delay: delayedBy("assignment interval") };
    }
    const members = new Map(group.members).set(member.memberId, member);
    const targets = this.assign(group, members, groupEpoch, inputs, records);
    return { targetEpoch: groupEpoch, target: targets.get(member.memberId)! };
  }

  /** Gives the other instances time to join, so that state is not restored and then moved. */
  private startInitialDelay(groupId: string): void {
    const delayMs = this.env.settings.streamsInitialRebalanceDelayMs(groupId);
    if (delayMs === 0) return;
    const onExpired = () => this.endInitialDelay(groupId);
    this.env.context.timers.scheduleIfAbsent(initialDelayKey(groupId), delayMs, onExpired);
  }

  /** If this cannot assign, the next heartbeat does. */
  private endInitialDelay(groupId: string): CoordinatorResult<GroupRecord> {
    const group = this.env.groups.findOfType(StreamsGroup, groupId);
    const records: GroupRecord[] = [];
    if (
      group !== undefined && group.configured !== null && !group.isEmpty &&
      group.groupEpoch > group.assignmentEpoch && this.mayAssign(group)
    ) {
      const { configured, standbyReplicas, members, groupEpoch } = group;
      this.assign(group, members, groupEpoch, { configured, standbyReplicas }, records);
    }
    return { records, response: undefined };
  }

  private mayAssign(group: StreamsGroup): boolean {
    const { context, settings } = this.env;
    return group.mayAssign(settings.streamsAssignmentIntervalMs(group.groupId), context.now());
  }

  /** A topology that is not ready has no tasks, so every target is empty. */
  private assign(
    group: StreamsGroup,
    members: ReadonlyMap<string, StreamsMember>,
    groupEpoch: number,
    { configured, standbyReplicas }: Pick<CurrentInputs, "configured" | "standbyReplicas">,
    records: GroupRecord[],
  ): ReadonlyMap<string, TargetTasks> {
    const specs = Array.from(members.values(), ({ memberId, metadata: { processId } }) => ({
      memberId,
      processId,
      previous: group.targetOf(memberId) ?? NO_TARGET_TASKS,
    }));
    const targets = assignTasks(specs, configured.tasks, standbyReplicas ?? 0);
    const result = {
      groupEpoch,
      nowMs: this.env.context.now(),
      memberIds: members.keys(),
      targets,
    };
    appendTargetRecords(group, TARGET_FORMAT, result, records);
    return targets;
  }
}
