/** A member's talk with its group's coordinator: who it is, what it wants to read, what it has. */
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { systemRandom } from "../../lib/random.ts";
import { type ErrorName, errorName } from "../../protocol/errors.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

/** Partitions by topic. */
export type Assigned = ReadonlyMap<string, readonly number[]>;

export const NOTHING: Assigned = new Map();

/** How long a member may take to give partitions away, in milliseconds. */
export const REBALANCE_TIMEOUT_MS = 60_000;

/** By which commits are known to be the member's. */
export interface MemberIdentity {
  readonly memberId: string;
  readonly epoch: number;
}

export interface SessionOptions {
  readonly cluster: ClusterClient;
  readonly groupId: string;
  /**
   * Told what the member has from now on. What it had and has no more goes to others once this is fulfilled.
   */
  readonly onAssignment: (assigned: Assigned) => Promise<void>;
}

export interface Session {
  readonly identity: MemberIdentity;
  /** Topics that the member wants to read. */
  subscribe(topics: readonly string[]): void;
  /** Says what is due. Returns when there is more to say, in milliseconds from now. Throws `KafkaError`. */
  exchange(): Promise<number>;
  /** Gives everything away. */
  leave(): Promise<void>;
}

/** The coordinator does not know the member any more: it joins anew. */
const GONE: readonly ErrorName[] = ["UNKNOWN_MEMBER_ID", "FENCED_MEMBER_EPOCH"];

const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;

interface Owned {
  readonly topicId: string;
  readonly partitions: number[];
}

/** The protocol of KIP-848: the coordinator assigns, and each heartbeat may bring something else. */
export class ConsumerSession implements Session {
  private readonly memberId = randomUuid(systemRandom);
  private epoch = JOIN_EPOCH;
  private topics: readonly string[] = [];
  private owned: Owned[] = [];
  /** What the coordinator does not know yet. */
  private tellsTopics = false;
  private tellsOwned = false;

  constructor(private readonly options: SessionOptions) {}

  get identity(): MemberIdentity {
    return { memberId: this.memberId, epoch: this.epoch };
  }

  subscribe(topics: readonly string[]): void {
    this.topics = topics;
    this.tellsTopics = true;
  }

  private heartbeat() {
    const { cluster, groupId } = this.options;
    const isJoining = this.epoch === JOIN_EPOCH;
    const request = {
      groupId,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      rebalanceTimeoutMs: isJoining ? REBALANCE_TIMEOUT_MS : -1,
      subscribedTopicNames: isJoining || this.tellsTopics ? [...this.topics] : null,
      topicPartitions: isJoining || this.tellsOwned ? this.owned : null,
    };
    const [topics, owned] = [this.tellsTopics, this.tellsOwned];
    [this.tellsTopics, this.tellsOwned] = [false, false];
    return cluster.retrying(async () => {
      const answer = await cluster.askCoordinator(groupId, ConsumerGroupHeartbeat, request);
      if (!GONE.includes(errorName(answer.errorCode))) {
        requireNoError(answer.errorCode, answer.errorMessage);
      }
      return answer;
    }).catch((error) => {
      // The coordinator may not know it yet: it is told again.
      this.tellsTopics ||= topics;
      this.tellsOwned ||= owned;
      throw error;
    });
  }

  async exchange(): Promise<number> {
    const { errorCode, memberEpoch, heartbeatIntervalMs, assignment } = await this.heartbeat();
    if (errorCode !== 0) {
      this.epoch = JOIN_EPOCH;
      this.owned = [];
      await this.options.onAssignment(NOTHING);
      return 0;
    }
    this.epoch = memberEpoch;
    if (assignment === null) return heartbeatIntervalMs;
    await this.options.onAssignment(await this.named(assignment.topicPartitions));
    this.owned = assignment.topicPartitions;
    this.tellsOwned = true;
    return 0;
  }

  private async named(owned: readonly Owned[]): Promise<Assigned> {
    if (owned.length === 0) return NOTHING;
    const { topics } = await this.options.cluster.metadata(this.topics);
    const names = new Map(topics.map(({ topicId, name }) => [topicId, name!]));
    // A topic that is gone already has nothing to read.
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
