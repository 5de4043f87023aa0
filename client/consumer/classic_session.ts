/** The consumer's fallback for clusters and groups that support only the classic group protocol. */
import type { ClusterClient } from "../cluster.ts";
import { ClassicMember, type MemberAssignment, type MemberSubscription } from "./classic_member.ts";
import {
  type MemberIdentity,
  NO_PARTITIONS,
  REBALANCE_TIMEOUT_MS,
  type Session,
  type SessionOptions,
} from "./group_session.ts";

/** The assignor that every Kafka client supports. */
const RANGE = "range";

const SESSION_TIMEOUT_MS = 45_000;
const HEARTBEAT_MS = 3_000;

async function assignRange(
  cluster: ClusterClient,
  members: ReadonlyMap<string, MemberSubscription>,
): Promise<Map<string, MemberAssignment>> {
  const subscribed = new Set([...members.values()].flatMap(({ topics }) => topics));
  const metadata = await cluster.metadata([...subscribed]);
  const assigned = new Map<string, MemberAssignment>();
  for (const id of members.keys()) assigned.set(id, { assignedPartitions: [] });
  for (const { errorCode, name: topic, partitions: { length: count } } of metadata.topics) {
    if (errorCode !== 0 || topic === null) continue;
    const subscribers = [...members].filter(([, { topics }]) => topics.includes(topic))
      .map(([id]) => id).sort();
    const each = Math.floor(count / subscribers.length);
    const remainder = count % subscribers.length;
    let next = 0;
    for (const [i, id] of subscribers.entries()) {
      const length = each + (i < remainder ? 1 : 0);
      const partitions = Array.from({ length }, (_, j) => next + j);
      if (length > 0) assigned.get(id)!.assignedPartitions.push({ topic, partitions });
      next += length;
    }
  }
  return assigned;
}

export class ClassicSession implements Session {
  private readonly member: ClassicMember;
  private topics: readonly string[] = [];
  private hasJoined = false;

  constructor(private readonly options: SessionOptions) {
    const { cluster, groupId } = options;
    this.member = new ClassicMember({
      cluster,
      groupId,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      assignor: { name: RANGE, assign: (members) => assignRange(cluster, members) },
      onRejoin: (isLost) => {
        if (isLost) this.member.memberId = "";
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
    const { member, options: { cluster, onAssignment } } = this;
    if (this.hasJoined) {
      return await cluster.withRetries(() => member.heartbeat()) ? HEARTBEAT_MS : 0;
    }
    // Rebalancing is eager: the member revokes all its partitions before it joins.
    await onAssignment(NO_PARTITIONS, member.memberId === "");
    const joined = await cluster.withRetries(() => member.join({ topics: [...this.topics] }));
    if (joined === null) return 0;
    this.hasJoined = true;
    await onAssignment(
      new Map(joined.assignedPartitions.map(({ topic, partitions }) => [topic, partitions])),
    );
    return HEARTBEAT_MS;
  }

  async leave(): Promise<void> {
    if (this.member.memberId !== "") await this.member.leave();
  }
}
