/**
 * The classic group protocol, in which the group leader computes the assignment. It is the fallback
 * for clusters and groups that do not support the consumer protocol.
 */
import { decode, encodeBytes } from "../../protocol/codec/codec.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { ConsumerProtocolAssignment } from "../../protocol/data/consumer_protocol_assignment.ts";
import { ConsumerProtocolSubscription } from "../../protocol/data/consumer_protocol_subscription.ts";
import { type ErrorName, errorName } from "../../protocol/errors.ts";
import { JoinGroup } from "../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../protocol/messages/14_sync_group.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { requireNoError } from "../cluster.ts";
import {
  type Assigned,
  type MemberIdentity,
  NO_PARTITIONS,
  REBALANCE_TIMEOUT_MS,
  type Session,
  type SessionOptions,
} from "./group_session.ts";

export const PROTOCOL_TYPE = "consumer";

/** The assignor that every Kafka client supports. */
const RANGE = "range";

const SESSION_TIMEOUT_MS = 45_000;
const HEARTBEAT_MS = 3_000;

/** Errors after which the member must discard its member ID before it rejoins. */
const RESET_MEMBER_ERRORS: readonly ErrorName[] = ["UNKNOWN_MEMBER_ID", "ILLEGAL_GENERATION"];
const REJOIN_ERRORS: readonly ErrorName[] = [
  ...RESET_MEMBER_ERRORS,
  "REBALANCE_IN_PROGRESS",
  "MEMBER_ID_REQUIRED",
];

/** Computes a range assignment from each member's subscription and each topic's partition count. */
function assignRange(
  members: ReadonlyMap<string, readonly string[]>,
  partitionCounts: ReadonlyMap<string, number>,
): Map<string, Map<string, number[]>> {
  const assigned = new Map([...members.keys()].map((id) => [id, new Map<string, number[]>()]));
  for (const [topic, count] of partitionCounts) {
    const subscribers = [...members].filter(([, topics]) => topics.includes(topic))
      .map(([id]) => id).sort();
    const each = Math.floor(count / subscribers.length);
    const remainder = count % subscribers.length;
    let next = 0;
    for (const [i, id] of subscribers.entries()) {
      const length = each + (i < remainder ? 1 : 0);
      if (length > 0) {
        assigned.get(id)!.set(topic, Array.from({ length }, (_, j) => next + j));
      }
      next += length;
    }
  }
  return assigned;
}

export class ClassicSession implements Session {
  private memberId = "";
  private generation = -1;
  private topics: readonly string[] = [];
  private hasJoined = false;

  constructor(private readonly options: SessionOptions) {}

  get identity(): MemberIdentity {
    return { memberId: this.memberId, epoch: this.generation };
  }

  subscribe(topics: readonly string[]): void {
    this.topics = topics;
    this.hasJoined = false;
  }

  /** Returns whether the error requires a rejoin. Throws any other error. */
  private mustRejoin(errorCode: number): boolean {
    const name = errorName(errorCode);
    if (!REJOIN_ERRORS.includes(name)) {
      requireNoError(errorCode);
      return false;
    }
    if (RESET_MEMBER_ERRORS.includes(name)) this.memberId = "";
    this.hasJoined = false;
    return true;
  }

  async exchange(): Promise<number> {
    if (!this.hasJoined) return await this.join();
    const { cluster, groupId } = this.options;
    const { memberId, generation: generationId } = this;
    const response = await cluster.withRetries(async () => {
      const response = await cluster.sendToCoordinator(groupId, Heartbeat, {
        groupId,
        memberId,
        generationId,
      });
      this.mustRejoin(response.errorCode);
      return response;
    });
    return response.errorCode === 0 ? HEARTBEAT_MS : 0;
  }

  private async join(): Promise<number> {
    // Rebalancing is eager: the member revokes all its partitions before it joins.
    await this.options.onAssignment(NO_PARTITIONS, this.memberId === "");
    const { cluster, groupId } = this.options;
    const joined = await cluster.withRetries(async () => {
      const response = await cluster.sendToCoordinator(groupId, JoinGroup, {
        groupId,
        sessionTimeoutMs: SESSION_TIMEOUT_MS,
        rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
        memberId: this.memberId,
        protocolType: PROTOCOL_TYPE,
        protocols: [{
          name: RANGE,
          metadata: versioned(
            encodeBytes(ConsumerProtocolSubscription, 0, { topics: [...this.topics] }),
          ),
        }],
      });
      this.mustRejoin(response.errorCode);
      return response;
    });
    if (errorName(joined.errorCode) === "MEMBER_ID_REQUIRED") this.memberId = joined.memberId;
    if (joined.errorCode !== 0) return 0;
    [this.memberId, this.generation] = [joined.memberId, joined.generationId];
    const assigned = await this.sync(joined);
    if (assigned === null) return 0;
    this.hasJoined = true;
    await this.options.onAssignment(assigned);
    return HEARTBEAT_MS;
  }

  /** Returns the member's assignment, or null if it must rejoin. */
  private async sync(joined: Decoded<typeof JoinGroup.response>): Promise<Assigned | null> {
    const { cluster, groupId } = this.options;
    const isLeader = joined.leader === joined.memberId;
    const response = await cluster.sendToCoordinator(groupId, SyncGroup, {
      groupId,
      generationId: this.generation,
      memberId: this.memberId,
      protocolType: PROTOCOL_TYPE,
      protocolName: RANGE,
      assignments: isLeader ? await this.assign(joined.members) : [],
    });
    if (this.mustRejoin(response.errorCode)) return null;
    if (response.assignment.length === 0) return NO_PARTITIONS;
    const { assignedPartitions } = decode(
      ConsumerProtocolAssignment,
      0,
      unversioned(response.assignment),
    );
    return new Map(assignedPartitions.map(({ topic, partitions }) => [topic, partitions]));
  }

  private async assign(members: Decoded<typeof JoinGroup.response>["members"]) {
    const topicsOf = new Map(members.map(({ memberId, metadata }) => {
      const { topics } = decode(ConsumerProtocolSubscription, 0, unversioned(metadata));
      return [memberId, topics];
    }));
    const subscribed = [...new Set([...topicsOf.values()].flat())];
    const { topics } = await this.options.cluster.metadata(subscribed);
    const counts = new Map(
      topics.filter(({ errorCode }) => errorCode === 0)
        .map(({ name, partitions }) => [name!, partitions.length]),
    );
    return [...assignRange(topicsOf, counts)].map(([memberId, assignment]) => ({
      memberId,
      assignment: versioned(encodeBytes(ConsumerProtocolAssignment, 0, {
        assignedPartitions: [...assignment].map(([topic, partitions]) => ({ topic, partitions })),
      })),
    }));
  }

  async leave(): Promise<void> {
    if (this.memberId === "") return;
    const { cluster, groupId } = this.options;
    const { memberId } = this;
    await cluster.sendToCoordinator(groupId, LeaveGroup, { groupId, members: [{ memberId }] });
  }
}

/** Prepends the version, always 0, to a subscription or an assignment. */
export function versioned(bytes: Uint8Array): Uint8Array {
  const result = new Uint8Array(2 + bytes.length);
  result.set(bytes, 2);
  return result;
}

/** A newer version only adds fields at the end. */
export function unversioned(bytes: Uint8Array): Reader {
  return new Reader(bytes.subarray(2));
}
