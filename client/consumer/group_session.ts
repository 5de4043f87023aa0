/** A member's session with its group coordinator: its identity, subscription and assignment. */
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { systemRandom } from "../../lib/random.ts";
import { ErrorCode, type ErrorName, errorName } from "../../protocol/errors.ts";
import { LeaveGroup } from "../../protocol/messages/13_leave_group.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

/** Partitions by topic. */
export type Assigned = ReadonlyMap<string, readonly number[]>;

export const NO_PARTITIONS: Assigned = new Map();

/** How long a member may take to revoke its partitions. */
export const REBALANCE_TIMEOUT_MS = 60_000;

/** Identifies the member in offset commits. */
export interface MemberIdentity {
  readonly memberId: string;
  readonly epoch: number;
}

export interface SessionOptions {
  readonly cluster: ClusterClient;
  readonly groupId: string;
  /** Only `ConsumerSession` uses it; see `ConsumerOptions.instanceId`. */
  readonly instanceId?: string;
  /**
   * Called with the member's new assignment. Revoked partitions are released to other members once
   * it resolves. If `isLost`, the member was fenced and other members may already own them.
   */
  readonly onAssignment: (assigned: Assigned, isLost?: boolean) => Promise<void>;
}

export interface Session {
  readonly identity: MemberIdentity;
  /** Replaces the subscription. */
  subscribe(topics: readonly string[]): void;
  /**
   * Sends the next heartbeat or join request. Returns the delay until the next call, in
   * milliseconds. Throws `KafkaError`.
   */
  exchange(): Promise<number>;
  /** Leaves the group. */
  leave(): Promise<void>;
}

/** Errors after which the member has lost its partitions and must rejoin. */
const REJOIN_ERRORS: readonly ErrorName[] = ["UNKNOWN_MEMBER_ID", "FENCED_MEMBER_EPOCH"];

const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;

interface OwnedPartitions {
  readonly topicId: string;
  readonly partitions: number[];
}

/**
 * The consumer protocol (KIP-848): the coordinator computes assignments and delivers them in
 * heartbeat responses.
 */
export class ConsumerSession implements Session {
  private readonly memberId = randomUuid(systemRandom);
  private epoch = JOIN_EPOCH;
  private topics: readonly string[] = [];
  private owned: OwnedPartitions[] = [];
  /** Whether the next heartbeat must include the subscription or the owned partitions. */
  private mustSendTopics = false;
  private mustSendOwned = false;
  /** The latest assignment, until the names of all its topics are known. */
  private unresolved: OwnedPartitions[] | null = null;
  private hasJoined = false;

  constructor(private readonly options: SessionOptions) {}

  get identity(): MemberIdentity {
    return { memberId: this.memberId, epoch: this.epoch };
  }

  subscribe(topics: readonly string[]): void {
    this.topics = topics;
    this.mustSendTopics = true;
  }

  private heartbeat() {
    const { cluster, groupId, instanceId = null } = this.options;
    const isJoining = this.epoch === JOIN_EPOCH;
    const request = {
      groupId,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      instanceId: isJoining ? instanceId : null,
      rebalanceTimeoutMs: isJoining ? REBALANCE_TIMEOUT_MS : -1,
      subscribedTopicNames: isJoining || this.mustSendTopics ? [...this.topics] : null,
      topicPartitions: isJoining || this.mustSendOwned ? this.owned : null,
    };
    const [topics, owned] = [this.mustSendTopics, this.mustSendOwned];
    [this.mustSendTopics, this.mustSendOwned] = [false, false];
    return cluster.withRetries(async () => {
      const send = () => cluster.sendToCoordinator(groupId, ConsumerGroupHeartbeat, request);
      let response = await send();
      // A member that was itself replaced must not evict its successor.
      if (response.errorCode === ErrorCode.UNRELEASED_INSTANCE_ID && !this.hasJoined) {
        await this.evictPredecessor();
        response = await send();
      }
      if (!REJOIN_ERRORS.includes(errorName(response.errorCode))) {
        requireNoError(response.errorCode, response.errorMessage);
      }
      return response;
    }).catch((error) => {
      // The coordinator may not have received these fields, so send them again.
      this.mustSendTopics ||= topics;
      this.mustSendOwned ||= owned;
      throw error;
    });
  }

  /** If the predecessor has left meanwhile, only its entry in the response has an error. */
  private async evictPredecessor(): Promise<void> {
    const { cluster, groupId, instanceId } = this.options;
    const members = [{ memberId: "", groupInstanceId: instanceId }];
    const response = await cluster.sendToCoordinator(groupId, LeaveGroup, { groupId, members });
    requireNoError(response.errorCode);
  }

  async exchange(): Promise<number> {
    const { errorCode, memberEpoch, heartbeatIntervalMs, assignment } = await this.heartbeat();
    if (errorCode !== 0) {
      this.epoch = JOIN_EPOCH;
      this.owned = [];
      this.unresolved = null;
      await this.options.onAssignment(NO_PARTITIONS, true);
      return 0;
    }
    this.epoch = memberEpoch;
    this.hasJoined = true;
    const target = this.unresolved = assignment?.topicPartitions ?? this.unresolved;
    if (target === null) return heartbeatIntervalMs;
    const assigned = await this.resolveTopicNames(target);
    await this.options.onAssignment(assigned);
    if (assigned.size === target.length) this.unresolved = null;
    if (target === this.owned) return heartbeatIntervalMs;
    this.owned = target;
    this.mustSendOwned = true;
    return 0;
  }

  private async resolveTopicNames(owned: readonly OwnedPartitions[]): Promise<Assigned> {
    if (owned.length === 0) return NO_PARTITIONS;
    const { cluster } = this.options;
    const { topics } = await cluster.withRetries(() => cluster.metadata(this.topics));
    const names = new Map(topics.map(({ topicId, name }) => [topicId, name!]));
    // A topic is missing if it was deleted, or if this broker has not learned of it yet.
    return new Map(
      owned.filter(({ topicId }) => names.has(topicId))
        .map(({ topicId, partitions }) => [names.get(topicId)!, partitions]),
    );
  }

  async leave(): Promise<void> {
    if (this.epoch === JOIN_EPOCH) return;
    this.epoch = LEAVE_EPOCH;
    await this.heartbeat();
  }
}
