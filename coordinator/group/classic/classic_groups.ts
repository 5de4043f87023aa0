/**
 * Implements the classic group protocol for one shard: JoinGroup, SyncGroup, Heartbeat, LeaveGroup
 * and DescribeGroups.
 *
 * Covers KIP-62 (session and rebalance timeouts), KIP-134 (initial rebalance delay), KIP-345
 * (static membership), KIP-389 (maximum group size), KIP-394 (member ID required), KIP-559
 * (protocol type and name), KIP-800 (reasons) and KIP-814 (skip assignment). Cooperative
 * rebalancing (KIP-429) is implemented entirely by clients.
 */
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { JoinGroupRequest } from "../../../protocol/messages/11_join_group.ts";
import type {
  HeartbeatRequest,
  HeartbeatResponse,
} from "../../../protocol/messages/12_heartbeat.ts";
import type { LeaveGroupRequest } from "../../../protocol/messages/13_leave_group.ts";
import type { SyncGroupRequest } from "../../../protocol/messages/14_sync_group.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { Group, RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { toClientError } from "../../runtime/client_error.ts";
import { ClassicGroup, type JoinCallback, type SyncCallback } from "./classic_group.ts";
import type { GroupMetadataRecord } from "./group_record.ts";
import { JoinHandler } from "./joins.ts";
import {
  LeaveHandler,
  leaveResponse,
  leaveResponseOfVersion,
  type LeaveResult,
  withMembers,
} from "./leaves.ts";
import { LiveRecords } from "./live_records.ts";
import { EMPTY_RESULT, Rebalances, type Result } from "./rebalances.ts";
import { groupFromRecord } from "./replay.ts";
import { type DescribedGroup, describeGroup, joinResponseOfVersion } from "./responses.ts";
import { StaticRejoinHandler } from "./static_rejoins.ts";
import { SyncHandler } from "./syncs.ts";

export type HeartbeatResult = CoordinatorResult<GroupRecord, HeartbeatResponse>;

/**
 * Handles classic protocol requests for non-empty consumer groups. Requests and responses are
 * normalized to the latest version.
 */
export interface ClassicMembersOfConsumerGroups {
  join(
    group: Group,
    origin: RequestOrigin,
    request: JoinGroupRequest,
    respond: JoinCallback,
  ): Result;
  sync(
    group: Group,
    origin: RequestOrigin,
    request: SyncGroupRequest,
    respond: SyncCallback,
  ): Result;
  heartbeat(group: Group, origin: RequestOrigin, request: HeartbeatRequest): HeartbeatResult;
  leave(group: Group, origin: RequestOrigin, request: LeaveGroupRequest): LeaveResult;
}

/** Version 0 has no rebalance timeout, so the session timeout is used. */
function withRebalanceTimeout(request: JoinGroupRequest, version: number): JoinGroupRequest {
  return version === 0 ? { ...request, rebalanceTimeoutMs: request.sessionTimeoutMs } : request;
}

export class ClassicGroups {
  /** If null, classic members cannot join consumer groups. */
  consumerGroups: ClassicMembersOfConsumerGroups | null = null;
  private readonly records = new LiveRecords();
  private readonly rebalances: Rebalances;
  private readonly joins: JoinHandler;
  private readonly syncs: SyncHandler;
  private readonly leaves: LeaveHandler;

  constructor(private readonly environment: GroupEnvironment) {
    this.rebalances = new Rebalances(environment, this.records);
    const staticRejoins = new StaticRejoinHandler(this.rebalances, this.records);
    this.joins = new JoinHandler(environment, this.rebalances, staticRejoins);
    this.syncs = new SyncHandler(this.rebalances, this.records);
    this.leaves = new LeaveHandler(this.rebalances);
  }

  /**
   * Handles JoinGroup (11). `respond` is called exactly once: immediately, when the join phase
   * completes, when the records are committed or rejected, or when the shard is unloaded.
   *
   * The exception is a client that becomes static after receiving its member ID. As in Kafka, this
   * throws UNKNOWN_SERVER_ERROR, and `respond` is not called.
   */
  join(origin: RequestOrigin, request: JoinGroupRequest, respond: JoinCallback): Result {
    const { version } = origin;
    const normalized = withRebalanceTimeout(request, version);
    const respondInVersion: JoinCallback = (response) =>
      respond(joinResponseOfVersion(response, version));
    const { groupId, memberId } = request;
    const found = this.environment.groups.find(groupId);
    if (found instanceof ClassicGroup) {
      return this.joins.join({
        origin,
        request: normalized,
        group: found,
        respond: respondInVersion,
      });
    }
    // A share group keeps its ID even if it is empty, because it has state elsewhere.
    if (found !== undefined && (!found.isEmpty || found.kind === "share")) {
      if (found.kind === "consumer" && this.consumerGroups !== null) {
        return this.consumerGroups.join(found, origin, normalized, respondInVersion);
      }
      respondInVersion({ errorCode: ErrorCode.INCONSISTENT_GROUP_PROTOCOL });
      return EMPTY_RESULT;
    }
    if (memberId !== "") {
      respondInVersion({ memberId, errorCode: ErrorCode.UNKNOWN_MEMBER_ID });
      return EMPTY_RESULT;
    }
    return this.joinNewGroup(found, origin, normalized, respondInVersion);
  }

  /** Creates the group even if the join fails. It replaces an empty group of another type. */
  private joinNewGroup(
    replaced: Group | undefined,
    origin: RequestOrigin,
    request: JoinGroupRequest,
    respond: JoinCallback,
  ): Result {
    const { context } = this.environment;
    if (replaced === undefined) context.budget?.admitNewId();
    const group = new ClassicGroup(request.groupId, { stateSinceMs: context.now() });
    const record = this.records.newGroupRecord(group);
    this.joins.join({ origin, request, group, respond });
    replaced?.cancelTimers(context.timers);
    return {
      records: [...replaced?.tombstones() ?? [], record],
      response: undefined,
      onCommitted: (error) => {
        if (error === null) return;
        group.joins.respondToRequest(respond, { errorCode: toClientError(error).code });
      },
    };
  }

  /** Handles SyncGroup (14). `respond` is called exactly once, as in `join`. */
  sync(origin: RequestOrigin, request: SyncGroupRequest, respond: SyncCallback): Result {
    const found = this.environment.groups.find(request.groupId);
    if (found !== undefined && !found.isEmpty) {
      if (found instanceof ClassicGroup) return this.syncs.sync(found, request, respond);
      if (found.kind === "consumer" && this.consumerGroups !== null) {
        return this.consumerGroups.sync(found, origin, request, respond);
      }
    }
    respond({ errorCode: ErrorCode.UNKNOWN_MEMBER_ID });
    return EMPTY_RESULT;
  }

  /** Handles Heartbeat (12). Throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID or ILLEGAL_GENERATION. */
  heartbeat(origin: RequestOrigin, request: HeartbeatRequest): HeartbeatResult {
    const { groupId, memberId, groupInstanceId, generationId } = request;
    const found = this.environment.groups.find(groupId);
    if (found instanceof ClassicGroup) {
      const member = found.requireMember(memberId, groupInstanceId);
      if (generationId !== found.generation) throw new KafkaError("ILLEGAL_GENERATION");
      this.rebalances.keepAlive(found, member);
      const mustRejoin = found.state === "PreparingRebalance";
      const errorCode = mustRejoin ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE;
      return { records: [], response: { errorCode }, ephemeral: true };
    }
    if (found?.kind === "consumer" && this.consumerGroups !== null) {
      return this.consumerGroups.heartbeat(found, origin, request);
    }
    throw new KafkaError("UNKNOWN_MEMBER_ID", `Group ${groupId} not found.`);
  }

  /** Handles LeaveGroup (13). Errors are reported per member in the response. */
  leave(origin: RequestOrigin, request: LeaveGroupRequest): LeaveResult {
    const normalized = withMembers(request, origin.version);
    const result = this.leaveGroup(origin, normalized);
    return { ...result, response: leaveResponseOfVersion(result.response, origin.version) };
  }

  private leaveGroup(origin: RequestOrigin, request: LeaveGroupRequest): LeaveResult {
    const { groupId, members } = request;
    const found = this.environment.groups.find(groupId);
    if (found instanceof ClassicGroup) return this.leaves.leave(found, members);
    if (found?.kind === "consumer" && this.consumerGroups !== null) {
      return this.consumerGroups.leave(found, origin, request);
    }
    const response = leaveResponse(members, () => {
      throw new KafkaError("UNKNOWN_MEMBER_ID");
    });
    return { records: [], response };
  }

  /** Handles DescribeGroups (15) for one group. */
  describe(groupId: string, version: number): DescribedGroup {
    return describeGroup(groupId, this.environment.groups.find(groupId), version);
  }

  /**
   * Returns the group, creating an empty one if needed to hold offsets committed by non-members.
   * It replaces a share group, whose ID earlier releases accepted offsets for. Throws
   * GROUP_ID_NOT_FOUND if the group is of any other type.
   */
  getOrCreate(groupId: string): ClassicGroup {
    const { groups, context } = this.environment;
    const found = groups.find(groupId);
    if (found instanceof ClassicGroup) return found;
    if (found !== undefined && found.kind !== "share") {
      throw new KafkaError("GROUP_ID_NOT_FOUND", `Group ${groupId} is not a classic group.`);
    }
    const group = new ClassicGroup(groupId, { stateSinceMs: context.now() });
    groups.set(group);
    return group;
  }

  /** An offset commit counts as a heartbeat. */
  onOffsetCommitted(group: Group, memberId: string): void {
    if (!(group instanceof ClassicGroup) || group.state === "CompletingRebalance") return;
    const member = group.members.get(memberId);
    if (member !== undefined) this.rebalances.keepAlive(group, member);
  }

  /**
   * Starts the sessions of a group converted from another protocol and returns its record.
   * Replaying the record replaces the old group; the session timers have no effect until then. See
   * `rebalance`.
   */
  adopt(group: ClassicGroup): GroupMetadataRecord {
    for (const member of group.members.values()) this.rebalances.keepAlive(group, member);
    return this.records.of(group);
  }

  /** Triggers a rebalance. `reason` is logged. */
  rebalance(group: ClassicGroup, reason: string): Result {
    return this.rebalances.prepareRebalance(group, reason);
  }

  replay(record: GroupMetadataRecord): void {
    const { groups } = this.environment;
    const { key: { group: groupId }, value } = record;
    if (value === null) {
      const found = groups.find(groupId);
      if (!(found instanceof ClassicGroup)) return;
      this.rebalances.cancelTimers(found);
      return groups.remove(groupId);
    }
    groups.set(this.records.writerOf(record) ?? groupFromRecord(groupId, value));
  }

  /** Restarts all sessions, and rebalances groups that exceed the maximum size to shrink them. */
  onLoaded(): void {
    const { groups, settings } = this.environment;
    for (const group of groups.all) {
      if (!(group instanceof ClassicGroup)) continue;
      for (const member of group.members.values()) this.rebalances.keepAlive(group, member);
      if (group.memberCount > settings.classicSizeMax) {
        this.rebalances.prepareRebalance(
          group,
          `group exceeds the maximum size of ${settings.classicSizeMax}`,
        );
      }
    }
  }

  /** Fails all pending requests, so that their clients rediscover the coordinator. */
  onUnloaded(error: KafkaError): void {
    const { context, groups } = this.environment;
    for (const group of groups.all) {
      if (!(group instanceof ClassicGroup)) continue;
      group.failPendingRequests(toClientError(error).errorName);
      group.transitionTo("Dead", context.now());
    }
  }

  /** Fails held JoinGroup and SyncGroup requests. The rebalance continues as if the clients had disconnected. */
  onIsolated({ errorName }: KafkaError): void {
    for (const group of this.environment.groups.all) {
      if (!(group instanceof ClassicGroup)) continue;
      group.joins.detachAll(errorName);
      group.syncs.detachAll(errorName);
    }
  }
}
