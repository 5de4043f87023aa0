/**
 * Handles StreamsGroupHeartbeat (88, KIP-1071), with which members join, stay alive, acknowledge
 * tasks and leave.
 */
import { invariant } from "../../../lib/invariant.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type {
  StreamsGroupHeartbeatRequest as Request,
  StreamsGroupHeartbeatResponse,
} from "../../../protocol/messages/88_streams_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { atEpoch, gainsAny } from "../modern/assignment.ts";
import { MemberEpoch } from "../modern/modern_group.ts";
import { partitionsByEndpoint } from "./endpoints.ts";
import type { Fencing } from "./fencing.ts";
import {
  sameAssignmentState,
  sameAssignorMetadata,
  sameEndpoint,
  sameMetadata,
  type StreamsMember,
} from "./member.ts";
import { existingMember, joiningMember, requireSender } from "./member_resolution.ts";
import type { Rebalancing } from "./rebalancing.ts";
import { reconcile } from "./reconciliation.ts";
import { assignmentRecord, memberRecord, topologyRecord } from "./records.ts";
import { StreamsGroup } from "./streams_group.ts";
import {
  listTasks,
  NO_TASKS,
  type OwnedTasks,
  ownedTasksOf,
  ownsExactly,
  sameTasks,
} from "./tasks.ts";
import type { ConfiguredTopology } from "./topology/configured_topology.ts";
import { type Status, StatusCode } from "./topology/status.ts";
import { type TopicInfo, Topology } from "./topology/topology.ts";
import { abbreviate } from "./topology/topology_check.ts";

/** Clients of earlier versions do not know this status. */
const MISSING_CLIENT_TAGS_VERSION = 1;

export interface HeartbeatResult {
  readonly response: StreamsGroupHeartbeatResponse & {
    readonly heartbeatIntervalMs: number;
    readonly status: readonly Status[];
  };
  /** The internal topics that the request handler must create. */
  readonly missingTopics: readonly TopicInfo[];
}

/** A heartbeat's effect on its member. */
interface Step {
  readonly group: StreamsGroup;
  readonly topology: Topology;
  readonly owned: OwnedTasks | null;
  readonly before: StreamsMember;
  readonly after: StreamsMember;
}

export class HeartbeatHandler {
  constructor(
    private readonly env: GroupEnvironment,
    private readonly rebalancing: Rebalancing,
    private readonly fencing: Fencing,
  ) {}

  /**
   * Handles a request that has passed `checkStreamsGroupHeartbeat`. Throws GROUP_ID_NOT_FOUND,
   * GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID,
   * UNRELEASED_INSTANCE_ID, INVALID_REQUEST or STREAMS_INVALID_TOPOLOGY.
   */
  handle(origin: RequestOrigin, request: Request): CoordinatorResult<GroupRecord, HeartbeatResult> {
    const { groupId, memberId, memberEpoch } = request;
    if (memberEpoch < MemberEpoch.JOIN) return this.leave(request);
    const records: GroupRecord[] = [];
    const isJoining = memberEpoch === MemberEpoch.JOIN;
    const group = isJoining ? this.groupToJoin(request, records) : this.requireGroup(groupId);
    const owned = ownedTasksOf(request);
    const before = isJoining
      ? joiningMember(group, request, records)
      : existingMember(group, request, owned);
    const updated = applyRequest(before, origin, request);
    if (!sameMetadata(before.metadata, updated.metadata)) {
      records.push(memberRecord(groupId, updated));
    }
    const topology = resolveTopology(group, request, records);
    const inputs = this.rebalancing.currentInputs(group, topology);
    const { problem, missingTopics } = inputs.configured;
    if (problem === null) checkOwnedTasks(request, inputs.configured);
    if (isJoining) group.offsetReports.retain(group.members);
    group.offsetReports.update(memberId, request);
    const memberChanged = needsRebalance(group, request, before, updated);
    const groupEpoch = this.rebalancing.updateEpoch(group, inputs, memberChanged, records);
    const target = this.rebalancing.updateTarget(group, updated, groupEpoch, inputs, records);
    const after = reconcile(updated, { ...target, owned, owners: group.owners });
    if (!sameAssignmentState(before, after)) {
      const isTaken = (id: string, task: number) => group.owners.hasActiveOwner(id, task);
      const isShared = gainsAny(updated.assigned.active, after.assigned.active, isTaken);
      invariant(!isShared, "an active task has one owner");
      records.push(assignmentRecord(groupId, after));
      this.fencing.restartRebalanceTimeout(groupId, after);
    }
    this.fencing.restartSession(groupId, memberId);
    if (request.shutdownApplication) group.shutdownRequestedBy ??= memberId;
    const tags = origin.version >= MISSING_CLIENT_TAGS_VERSION
      ? missingTags(after, inputs.rackAwareTags)
      : null;
    const status = [
      staleTopology(after, topology),
      target.delay,
      problem,
      shutdownRequest(group),
      tags,
    ]
      .filter((each) => each !== null && each !== undefined);
    const response = {
      memberId,
      memberEpoch: after.memberEpoch,
      heartbeatIntervalMs: this.env.settings.streamsHeartbeatIntervalMs(groupId),
      taskOffsetIntervalMs: this.env.settings.streamsTaskOffsetIntervalMs(groupId),
      acceptableRecoveryLag: this.env.settings.streamsAcceptableRecoveryLag(groupId),
      status,
      ...this.assignmentFields(request, { group, topology, owned, before, after }),
    };
    return { records, response: { response, missingTopics } };
  }

  private assignmentFields(
    request: Request,
    step: Step,
  ): Omit<StreamsGroupHeartbeatResponse, "status"> {
    const { group, topology, owned, before, after } = step;
    const isChanged = !sameTasks(before.assigned, after.assigned);
    const servesOtherTasks = isChanged && after.metadata.userEndpoint !== null;
    if (servesOtherTasks || !sameEndpoint(before.metadata, after.metadata)) {
      group.endpointInformationEpoch++;
    }
    // A member that runs other tasks may have missed a response. Kafka would never repeat it.
    const sendsTasks = request.memberEpoch === MemberEpoch.JOIN || isChanged ||
      (owned !== null && !ownsExactly(owned, after.assigned));
    const { endpointInformationEpoch: epoch } = group;
    // A new group is created again when its records are replayed, and then starts at 0.
    const isStored = this.env.groups.find(group.groupId) === group;
    return {
      ...sendsTasks ? listTasks(after.assigned) : {},
      endpointInformationEpoch: isStored ? epoch : 0,
      partitionsByUserEndpoint: epoch === request.endpointInformationEpoch
        ? null
        : partitionsByEndpoint(
          group.membersWith(after).values(),
          topology,
          this.env.context.image(),
          group.cache!.servedPartitions,
        ),
    };
  }

  private leave(request: Request): CoordinatorResult<GroupRecord, HeartbeatResult> {
    const { groupId, memberId, memberEpoch } = request;
    const group = requireStreamsGroup(this.env, groupId);
    // The request also applies if the failing member has already been fenced.
    if (request.shutdownApplication && !group.isEmpty) group.shutdownRequestedBy ??= memberId;
    const response = { memberId, memberEpoch, heartbeatIntervalMs: 0, status: [] };
    const result = { response, missingTopics: [] };
    const member = requireSender(group, request);
    if (memberEpoch === MemberEpoch.LEAVE) return this.fencing.fence(group, member, result);
    // A static member keeps its tasks until its session expires. Epoch 0 is valid for its successor.
    const assigned = { ...member.assigned, active: atEpoch(member.assigned.active, 0) };
    const departed = { ...member, memberEpoch, assigned, pendingRevocation: NO_TASKS };
    return { records: [assignmentRecord(groupId, departed)], response: result };
  }

  private requireGroup(groupId: string): StreamsGroup {
    if (this.env.groups.find(groupId) !== undefined) return requireStreamsGroup(this.env, groupId);
    throw new KafkaError("GROUP_ID_NOT_FOUND", `Streams group ${groupId} not found.`);
  }

  /**
   * A new group is stored when its first member's records are replayed. It replaces an empty classic
   * group, and keeps that group's offsets.
   */
  private groupToJoin(
    { groupId, memberId, instanceId }: Request,
    records: GroupRecord[],
  ): StreamsGroup {
    const { groups, settings, context } = this.env;
    const found = groups.find(groupId);
    if (found === undefined) return new StreamsGroup(groupId);
    if (found.kind === "classic" && found.isEmpty) {
      for (const record of found.tombstones()) records.push(record);
      found.cancelTimers(context.timers);
      return new StreamsGroup(groupId);
    }
    const group = requireStreamsGroup(this.env, groupId);
    group.requireCapacity(memberId, settings.streamsSizeMax, instanceId);
    return group;
  }
}

/** Returns the group, or throws GROUP_ID_NOT_FOUND. */
export function requireStreamsGroup({ groups }: GroupEnvironment, groupId: string): StreamsGroup {
  const group = groups.require(groupId);
  if (group instanceof StreamsGroup) return group;
  throw new KafkaError("GROUP_ID_NOT_FOUND", `Group ${groupId} is not a streams group.`);
}

/** A static member can restart with another client ID, host or endpoint without a rebalance. */
function needsRebalance(
  group: StreamsGroup,
  { memberId, instanceId }: Request,
  before: StreamsMember,
  after: StreamsMember,
): boolean {
  if (instanceId === null) return !sameMetadata(before.metadata, after.metadata);
  const isReplacement = (group.staticMember(instanceId)?.memberId ?? memberId) !== memberId;
  // Tasks would be lost if a running assignment gave them to the old ID, or if the new ID had its own.
  if (isReplacement && (group.isAssigning || group.hasMember(memberId))) return true;
  return !sameAssignorMetadata(before.metadata, after.metadata);
}

/** Applies a request to a member. Omitted fields keep their values, except the endpoint in a join. */
function applyRequest(
  member: StreamsMember,
  origin: RequestOrigin,
  request: Request,
): StreamsMember {
  const { metadata: before } = member;
  const { rebalanceTimeoutMs, userEndpoint: endpoint } = request;
  // Nested structures are copied to drop their unknown tagged fields.
  const tags = request.clientTags?.map(({ key, value }) => ({ key, value }));
  const retainedEndpoint = request.memberEpoch === MemberEpoch.JOIN ? null : before.userEndpoint;
  const metadata = {
    ...before,
    instanceId: request.instanceId ?? before.instanceId,
    rackId: request.rackId ?? before.rackId,
    clientId: origin.clientId,
    clientHost: origin.clientHost,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? before.topologyEpoch,
    processId: request.processId ?? before.processId,
    userEndpoint: endpoint ? { host: endpoint.host, port: endpoint.port } : retainedEndpoint,
    clientTags: tags?.sort((a, b) => a.key < b.key ? -1 : 1) ?? before.clientTags,
  };
  return { ...member, metadata };
}

/** Returns the group's topology, or stores the request's if the group has none. */
function resolveTopology(group: StreamsGroup, request: Request, records: GroupRecord[]): Topology {
  const { topology: stored } = group;
  const { topology: sent } = request;
  if (stored !== null) {
    if (sent === null || sent.epoch < stored.epoch || stored.equals(sent)) return stored;
    throw new KafkaError(
      "INVALID_REQUEST",
      "Topology updates are not supported yet. To change the topology, stop all instances and " +
        "delete the group.",
    );
  }
  if (sent === null) {
    throw new KafkaError(
      "FENCED_MEMBER_EPOCH",
      "The group has no topology. The member must rejoin.",
    );
  }
  group.cache = null;
  records.push(topologyRecord(group.groupId, sent));
  return new Topology(sent);
}

function checkOwnedTasks(request: Request, { tasks }: ConfiguredTopology): void {
  const lists = [request.activeTasks, request.standbyTasks, request.warmupTasks];
  for (const { subtopologyId: id, partitions } of lists.flatMap((list) => list ?? [])) {
    const taskCount = tasks.get(id)?.taskCount;
    if (taskCount === undefined) {
      const message = `Subtopology ${abbreviate(id)} does not exist in the topology.`;
      throw new KafkaError("INVALID_REQUEST", message);
    }
    const invalid = partitions.find((partition) => partition < 0 || partition >= taskCount);
    if (invalid === undefined) continue;
    throw new KafkaError(
      "INVALID_REQUEST",
      `Task ${invalid} for subtopology ${abbreviate(id)} is invalid. Number of tasks for this ` +
        `subtopology: ${taskCount}`,
    );
  }
}

function staleTopology({ metadata }: StreamsMember, { epoch }: Topology): Status | null {
  if (metadata.topologyEpoch >= epoch) return null;
  return {
    statusCode: StatusCode.STALE_TOPOLOGY,
    statusDetail: `The member's topology epoch ${metadata.topologyEpoch} is behind the group's ` +
      `topology epoch ${epoch}.`,
  };
}

function missingTags({ metadata }: StreamsMember, required: string): Status | null {
  if (required === "") return null;
  const present = new Set(metadata.clientTags.map(({ key }) => key));
  const missing = required.split(",").filter((tag) => !present.has(tag));
  if (missing.length === 0) return null;
  return {
    statusCode: StatusCode.MISSING_CLIENT_TAGS,
    statusDetail: "Missing required client tags for rack-aware standby assignment: " +
      `[${abbreviate(missing.join(", "))}]. Configure them via 'client.tag.<tagKey>' in your ` +
      "Streams config.",
  };
}

function shutdownRequest({ shutdownRequestedBy: memberId }: StreamsGroup): Status | null {
  if (memberId === null) return null;
  return {
    statusCode: StatusCode.SHUTDOWN_APPLICATION,
    statusDetail: `Streams group member ${abbreviate(memberId)} encountered a fatal error and ` +
      "requested a shutdown for the entire application.",
  };
}
