/** Handles ShareGroupHeartbeat (76, KIP-932), with which members join, stay alive and leave. */
import { elapsedSince } from "../modern/elapsed.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../../protocol/messages/76_share_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { listPartitions, NO_TARGET, sameTarget } from "../modern/assignment.ts";
import {
  emptyTargetRecords,
  fencedMemberEpoch,
  isValidMemberEpoch,
  updateGroupEpoch,
} from "../modern/epochs.ts";
import { MemberTimeouts } from "../modern/member_timeouts.ts";
import type { MetadataHasher } from "../modern/metadata_hash.ts";
import { MemberEpoch } from "../modern/modern_group.ts";
import { memberTombstones } from "../modern/records.ts";
import { sameNames } from "../modern/subscriptions.ts";
import type { GroupLookup } from "./group_lookup.ts";
import { assignmentRecord, memberRecord, newMember, type ShareMember } from "./member.ts";
import { epochRecord, ShareGroup } from "./share_group.ts";
import { uninitializedTopics } from "./state_partitions.ts";
import { ShareTargetAssignments, type Update } from "./target_assignment.ts";

/** The shortest heartbeat interval of a member that waits for its first partitions. */
const WAITING_INTERVAL_MS_MIN = 250;

export interface HeartbeatOutcome {
  readonly response: ShareGroupHeartbeatResponse;
  /** Whether the caller must start initializing subscribed partitions. */
  readonly needsInitialization: boolean;
  /** Whether the caller must check that the initialized partitions still have their state. */
  readonly needsStateCheck: boolean;
}

/** Throws INVALID_REQUEST. */
export function checkShareGroupHeartbeat(request: ShareGroupHeartbeatRequest): void {
  const reject = (message: string): never => {
    throw new KafkaError("INVALID_REQUEST", message);
  };
  if (request.memberId.trim() === "") reject("MemberId can't be empty.");
  if (request.groupId.trim() === "") reject("GroupId can't be empty.");
  if (request.rackId?.trim() === "") reject("RackId can't be empty.");
  if (request.memberEpoch === MemberEpoch.JOIN && !request.subscribedTopicNames?.length) {
    reject("SubscribedTopicNames must be set in first request.");
  }
  if (request.memberEpoch < MemberEpoch.LEAVE) reject("MemberEpoch is invalid.");
}

export class ShareHeartbeats extends MemberTimeouts<ShareGroup, ShareMember> {
  private readonly assignments: ShareTargetAssignments;

  constructor(
    env: GroupEnvironment,
    private readonly lookup: GroupLookup,
    private readonly hasher: MetadataHasher,
    private readonly onRebalance: () => void,
  ) {
    super(env, ShareGroup);
    this.assignments = new ShareTargetAssignments(env);
  }

  /**
   * Handles a request that has passed `checkShareGroupHeartbeat`. Throws GROUP_ID_NOT_FOUND,
   * GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID or FENCED_MEMBER_EPOCH.
   */
  handle(
    origin: RequestOrigin,
    request: ShareGroupHeartbeatRequest,
  ): CoordinatorResult<GroupRecord, HeartbeatOutcome> {
    const { groupId, memberId, memberEpoch, subscribedTopicNames } = request;
    if (memberEpoch === MemberEpoch.LEAVE) {
      const group = this.lookup.require(groupId);
      const response = { memberId, memberEpoch };
      const outcome = { response, needsInitialization: false, needsStateCheck: false };
      return this.remove(group, group.requireMember(memberId), outcome);
    }
    const { context, settings } = this.env;
    const isJoining = memberEpoch === MemberEpoch.JOIN;
    const group = isJoining
      ? this.lookup.findOrNew(groupId)
      : this.lookup.require(groupId, `Share group ${groupId} not found.`);
    group.requireCapacity(memberId, settings.shareSizeMax);
    const before = isJoining
      ? group.members.get(memberId) ?? newMember(memberId)
      : existingMember(group, request);
    const update = applyRequest(group, before, origin, request);
    const groupEpoch = this.updateEpoch(update);
    const after = this.reconcile(update, groupEpoch);
    this.scheduleSessionTimeout(groupId, memberId, settings.shareSessionTimeoutMs(groupId));
    const needsInitialization = context.monotonic() >= group.initializeAfterMs &&
      !uninitializedTopics(group.statePartitions, update.subscriptions, context.image()).next()
        .done;
    const isWaiting = after.assigned.size === 0 &&
      (needsInitialization || after.memberEpoch < groupEpoch);
    const sendsAssignment = subscribedTopicNames !== null ||
      !sameTarget(before.assigned, after.assigned);
    const response = {
      memberId,
      memberEpoch: after.memberEpoch,
      heartbeatIntervalMs: this.heartbeatIntervalMs(group, after, isWaiting),
      assignment: sendsAssignment ? { topicPartitions: listPartitions(after.assigned) } : null,
    };
    const needsStateCheck = group.takeStateCheck(context.monotonic());
    const outcome = { response, needsInitialization, needsStateCheck };
    return { records: update.records, response: outcome };
  }

  /** Unlike in Kafka, a member that is about to get its first partitions returns early. */
  private heartbeatIntervalMs(group: ShareGroup, member: ShareMember, isWaiting: boolean): number {
    const { settings, context } = this.env;
    const intervalMs = settings.shareHeartbeatIntervalMs(group.groupId);
    if (!isWaiting) return intervalMs;
    const hasJustAssigned = member.memberEpoch > group.assignmentEpoch;
    const elapsedMs = hasJustAssigned ? 0 : elapsedSince(group.assignmentTimestamp, context.now());
    const delayMs = Math.ceil(settings.shareAssignmentIntervalMs(group.groupId) - elapsedMs);
    return Math.min(intervalMs, Math.max(WAITING_INTERVAL_MS_MIN, delayMs));
  }

  private updateEpoch({ group, subscriptions, records }: Update): number {
    const { context } = this.env;
    const bump = subscriptions !== group.subscriptions ||
      (group.assignmentEpoch >= group.groupEpoch && group.hasUnassignedPartitions(context.image()));
    const groupEpoch = updateGroupEpoch(group, {
      bump,
      nowMs: context.now(),
      metadataHash: () => this.hasher.hash(subscriptions.topicNames),
      epochRecord: (epoch, metadataHash) => epochRecord(group.groupId, epoch, metadataHash),
    }, records);
    if (groupEpoch > group.groupEpoch) this.onRebalance();
    return groupEpoch;
  }

  /** Computes the target if it is due, and moves the member directly to its target. */
  private reconcile(update: Update, groupEpoch: number): ShareMember {
    const { group, member, records } = update;
    const { groupId } = group;
    const newTargets = this.assignments.update(update, groupEpoch);
    const memberEpoch = newTargets === null ? group.assignmentEpoch : groupEpoch;
    const advances = memberEpoch !== member.memberEpoch;
    if (!advances && groupEpoch === group.groupEpoch) return member;
    const targets = newTargets ?? group.targets;
    const { topicsById } = this.env.context.image();
    // An older target may have topics that were deleted, or that the member no longer subscribes to.
    const assigned = new Map([...targets.get(member.memberId) ?? NO_TARGET].filter(([topicId]) => {
      const topic = topicsById.get(topicId);
      return topic !== undefined && member.subscribedTopicNames.has(topic.name);
    }));
    if (!advances && sameTarget(assigned, member.assigned)) return member;
    const previousMemberEpoch = advances ? member.memberEpoch : member.previousMemberEpoch;
    const next = { ...member, memberEpoch, previousMemberEpoch, assigned };
    records.push(assignmentRecord(groupId, next));
    return next;
  }

  protected fenceExpired(group: ShareGroup, member: ShareMember): CoordinatorResult<GroupRecord> {
    return this.remove(group, member, undefined);
  }

  private remove<R>(
    group: ShareGroup,
    member: ShareMember,
    response: R,
  ): CoordinatorResult<GroupRecord, R> {
    const { groupId } = group;
    const subscriptions = group.subscriptions.copy();
    subscriptions.replace(member, null);
    const records = [
      ...memberTombstones(group, member.memberId),
      epochRecord(groupId, group.groupEpoch + 1, this.hasher.hash(subscriptions.topicNames)),
      ...emptyTargetRecords(group, 1),
    ];
    const timeoutMs = this.env.settings.shareSessionTimeoutMs(groupId);
    return { records, response, onCommitted: this.endSessions(groupId, [member], timeoutMs) };
  }
}

/** Throws UNKNOWN_MEMBER_ID or FENCED_MEMBER_EPOCH. */
function existingMember(
  group: ShareGroup,
  { memberId, memberEpoch }: ShareGroupHeartbeatRequest,
): ShareMember {
  const member = group.requireMember(memberId);
  if (isValidMemberEpoch(member, memberEpoch, () => true)) return member;
  const detail = memberEpoch > member.memberEpoch
    ? ""
    : `, and it does not match the previous member epoch (${member.previousMemberEpoch})`;
  throw fencedMemberEpoch(group.kind, member, memberEpoch, detail);
}

/** Omitted fields keep their values. The subscriptions are the group's own unless they change. */
function applyRequest(
  group: ShareGroup,
  before: ShareMember,
  { clientId, clientHost }: RequestOrigin,
  request: ShareGroupHeartbeatRequest,
): Update {
  const names = request.subscribedTopicNames;
  const subscribedTopicNames = names === null ? before.subscribedTopicNames : new Set(names);
  const rackId = request.rackId ?? before.rackId;
  const member = { ...before, rackId, clientId, clientHost, subscribedTopicNames };
  let { subscriptions } = group;
  const namesChanged = !sameNames(before.subscribedTopicNames, subscribedTopicNames);
  if (namesChanged) (subscriptions = subscriptions.copy()).replace(before, member);
  const changed = namesChanged || rackId !== before.rackId || clientId !== before.clientId ||
    clientHost !== before.clientHost;
  const records = changed ? [memberRecord(group.groupId, member)] : [];
  return { group, member, subscriptions, records };
}
