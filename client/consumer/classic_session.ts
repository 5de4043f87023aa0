/** A session under the classic group protocol, with eager rebalancing. */
import { ErrorCode, errorName, KafkaError } from "../../protocol/errors.ts";
import type { ClusterClient } from "../cluster.ts";
import { assignPartitions, STRATEGIES } from "./assignors.ts";
import { type ClassicAssignor, ClassicMember } from "./classic_member.ts";
import {
  type MemberIdentity,
  NO_PARTITIONS,
  REBALANCE_TIMEOUT_MS,
  type Session,
  SESSION_TIMEOUT_MS,
  type SessionOptions,
} from "./group_session.ts";
import {
  hasNewPartitions,
  METADATA_REFRESH_MS,
  type TopicLayouts,
  topicLayouts,
} from "./topic_layouts.ts";

const HEARTBEAT_MS = 3_000;

function groupError(groupId: string, sessionTimeoutMs: number, errorCode: number): KafkaError {
  if (errorCode === ErrorCode.INVALID_SESSION_TIMEOUT) {
    const message =
      `cannot join group ${groupId} with a session timeout of ${sessionTimeoutMs} ms: ` +
      "use one from the broker's group.min.session.timeout.ms to its group.max.session.timeout.ms";
    return new KafkaError("INVALID_SESSION_TIMEOUT", message);
  }
  const message = errorCode === ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    ? `cannot join group ${groupId}: its members do not all support the assignor ` +
      `${STRATEGIES.join(" or ")}; add one to their partition.assignment.strategy, ` +
      "or use another group"
    : undefined;
  return new KafkaError(errorName(errorCode), message);
}

export class ClassicSession implements Session {
  readonly heartbeatMs: number;
  private readonly member: ClassicMember;
  private topics: readonly string[] = [];
  private hasJoined = false;
  private isLost = false;
  private hasLeft = false;
  /** The topics as of the last rebalance. The group leader also watches those of the other members. */
  private watched: readonly string[] = [];
  private layouts: TopicLayouts = new Map();
  private checkedMs = -Infinity;
  /** A follower's JoinGroup starts a rebalance only if its subscription differs, so this counts topic changes. */
  private userData: Uint8Array | null = null;

  constructor(private readonly options: SessionOptions) {
    const { cluster, groupId, sessionTimeoutMs = SESSION_TIMEOUT_MS } = options;
    const [assignor, ...otherAssignors] = STRATEGIES.map((name): ClassicAssignor => ({
      name,
      assign: async (members) => {
        await this.watch([...new Set([...members.values()].flatMap(({ topics }) => topics))]);
        return assignPartitions(name, members, this.layouts);
      },
    }));
    this.heartbeatMs = Math.min(HEARTBEAT_MS, sessionTimeoutMs / 3);
    this.member = new ClassicMember({
      cluster,
      groupId,
      sessionTimeoutMs,
      rebalanceTimeoutMs: options.rebalanceTimeoutMs ?? REBALANCE_TIMEOUT_MS,
      assignor,
      otherAssignors,
      errorOf: (errorCode) => groupError(groupId, sessionTimeoutMs, errorCode),
      onRejoin: (isLost) => {
        this.isLost ||= isLost;
        this.hasJoined = false;
      },
    });
  }

  get identity(): MemberIdentity {
    return { memberId: this.member.memberId, epoch: this.member.generation };
  }

  subscribe(topics: readonly string[]): void {
    this.topics = topics;
    this.hasJoined = false;
  }

  async exchange(): Promise<number> {
    if (!this.hasJoined) await this.join();
    else if (await this.keepAlive() && this.hasJoined) await this.checkTopics();
    return this.hasJoined ? this.heartbeatMs : 0;
  }

  private async join(): Promise<void> {
    const { member, options: { cluster, onAssignment, onRenewed } } = this;
    // Rebalancing is eager: the member revokes all its partitions before it joins.
    await onAssignment(NO_PARTITIONS, this.isLost);
    const { topics, userData } = this;
    const joined = await cluster.withRetries(async () => {
      await this.watch(topics);
      return this.hasLeft ? null : await member.join({ topics: [...topics], userData });
    });
    if (joined === null) return;
    this.hasJoined = topics === this.topics;
    this.isLost = false;
    onRenewed?.(member.syncSentMs);
    await onAssignment(
      new Map(joined.assignedPartitions.map(({ topic, partitions }) => [topic, partitions])),
    );
  }

  private async watch(topics: readonly string[]): Promise<void> {
    const { cluster } = this.options;
    this.layouts = await topicLayouts(cluster, topics, "omit");
    this.watched = topics;
    this.checkedMs = cluster.clock.monotonic();
  }

  private async checkTopics(): Promise<void> {
    const { cluster, metadataRefreshMs = METADATA_REFRESH_MS } = this.options;
    const limitMs = this.layouts.size === 0 ? METADATA_REFRESH_MS : Infinity;
    if (cluster.clock.monotonic() < this.checkedMs + Math.min(metadataRefreshMs, limitMs)) return;
    this.checkedMs = cluster.clock.monotonic();
    const found = await cluster.withRetries(() => topicLayouts(cluster, this.watched, "omit"));
    if (![...found].some(([topic, now]) => hasNewPartitions(this.layouts.get(topic), now))) return;
    this.userData = Uint8Array.of((this.userData?.[0] ?? 0) + 1);
    this.hasJoined = false;
  }

  keepAlive(): Promise<boolean> {
    const { cluster, onRenewed } = this.options;
    return cluster.withRetries(async () => {
      const sentMs = cluster.clock.monotonic();
      await this.member.heartbeat();
      // REBALANCE_IN_PROGRESS also renews the session.
      if (!this.isLost) onRenewed?.(sentMs);
      return !this.isLost;
    });
  }

  reset(): void {
    this.hasJoined = false;
  }

  async leave(cluster?: ClusterClient): Promise<void> {
    this.hasLeft = true;
    if (this.member.memberId !== "") await this.member.leave(cluster);
  }
}
