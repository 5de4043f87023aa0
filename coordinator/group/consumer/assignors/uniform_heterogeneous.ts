/**
 * The uniform assignor for heterogeneous subscriptions. It balances the total partition counts of
 * each topic's subscribers to within one, and keeps existing assignments as far as balance allows.
 *
 * Results match Kafka 4.3.1, which ignores racks. Only single-partition moves are considered,
 * although a chain of moves across topics could sometimes give a better balance.
 */
import type { AssignmentSpec, GroupAssignment } from "./assignor.ts";
import { compareUuids } from "./hash_order.ts";
import {
  currentOwners,
  type Member,
  membersInOrder,
  type Owners,
  UNASSIGNED,
} from "./ownership.ts";

/**
 * Each round over all topics roughly halves the imbalance. One round is enough if a topic's
 * subscribers all have the same subscription.
 */
const BALANCE_ROUNDS_MAX = 16;

interface Topic {
  readonly topicId: string;
  readonly owners: Owners;
  /** Member indices in ascending order. Never empty. */
  readonly subscribers: readonly number[];
}

export function assignHeterogeneous(spec: AssignmentSpec): GroupAssignment {
  const members = membersInOrder(spec);
  const topics = topicsInOrder(spec, members);
  const load = new Int32Array(members.length);
  for (const { owners } of topics) {
    for (const owner of owners) if (owner !== UNASSIGNED) load[owner]++;
  }
  for (const topic of topics) assignUnowned(topic, load);
  balance(topics.filter(({ subscribers }) => subscribers.length > 1), load);
  return assignmentOf(members, topics);
}

/**
 * Sorts topics by partitions per subscriber, descending, because those topics are the most
 * constrained.
 */
function topicsInOrder(spec: AssignmentSpec, members: readonly Member[]): Topic[] {
  const subscribers = new Map<string, number[]>();
  members.forEach(({ subscribedTopicIds }, member) => {
    for (const topicId of subscribedTopicIds) {
      const topicSubscribers = subscribers.get(topicId);
      if (topicSubscribers !== undefined) topicSubscribers.push(member);
      else subscribers.set(topicId, [member]);
    }
  });
  const owners = currentOwners(spec, members, subscribers.keys());
  const share = (topic: Topic) => topic.owners.length / topic.subscribers.length;
  return [...owners]
    .map(([topicId, owners]) => ({ topicId, owners, subscribers: subscribers.get(topicId)! }))
    .sort((a, b) =>
      share(b) - share(a) || a.subscribers.length - b.subscribers.length ||
      compareUuids(a.topicId, b.topicId)
    );
}

/** Assigns each unassigned partition to the least loaded subscriber. */
function assignUnowned({ owners, subscribers }: Topic, load: Int32Array): void {
  const receivers = leastLoaded(byLoad(subscribers, load), load);
  owners.forEach((owner, partition) => {
    if (owner !== UNASSIGNED) return;
    const receiver = receivers.next().value.member;
    owners[partition] = receiver;
    load[receiver]++;
  });
}

/** Balances each topic in order until a full round moves nothing. */
function balance(topics: readonly Topic[], load: Int32Array): void {
  for (let round = 0; round < BALANCE_ROUNDS_MAX; round++) {
    let changed = false;
    for (const topic of topics) if (balanceTopic(topic, load)) changed = true;
    if (!changed) return;
  }
}

/**
 * Moves partitions from the most loaded subscribers to the least loaded. Returns whether any moved.
 */
function balanceTopic({ owners, subscribers }: Topic, load: Int32Array): boolean {
  const sorted = byLoad(subscribers, load);
  if (load[sorted[sorted.length - 1]] - load[sorted[0]] <= 1) return false;

  const partitionsOf = new Map<number, number[]>();
  owners.forEach((owner, partition) => {
    const owned = partitionsOf.get(owner);
    if (owned !== undefined) owned.push(partition);
    else partitionsOf.set(owner, [partition]);
  });
  const canDonate = (member: number) => (partitionsOf.get(member)?.length ?? 0) > 0;

  const receivers = leastLoaded(sorted, load);
  let moved = false;
  for (const donor of mostLoaded(sorted, load, canDonate)) {
    const receiver = receivers.next().value;
    if (donor.level - receiver.level <= 1) break;
    owners[partitionsOf.get(donor.member)!.pop()!] = receiver.member;
    load[donor.member]--;
    load[receiver.member]++;
    moved = true;
  }
  return moved;
}

/** Sorts by ascending load, breaking ties by member index. */
function byLoad(subscribers: readonly number[], load: Int32Array): number[] {
  return [...subscribers].sort((a, b) => load[a] - load[b] || a - b);
}

/** A member and the load level at which it was selected. */
interface Candidate {
  readonly member: number;
  readonly level: number;
}

/**
 * Endlessly yields the next member to receive a partition, by water-filling: each member at the
 * lowest level gets one, then the members at the next level join the rotation.
 */
function* leastLoaded(sorted: readonly number[], load: Int32Array): Generator<Candidate, never> {
  let end = 0;
  for (let level = load[sorted[0]];; level++) {
    while (end < sorted.length && load[sorted[end]] === level) end++;
    for (let i = 0; i < end; i++) yield { member: sorted[i], level };
  }
}

/**
 * Yields the next member to lose a partition, mirroring `leastLoaded`. Reorders `sorted` in place
 * to move members with nothing to give past the end of the active range.
 */
function* mostLoaded(
  sorted: number[],
  load: Int32Array,
  canDonate: (member: number) => boolean,
): Generator<Candidate, void> {
  let start = sorted.length;
  let end = sorted.length;
  let level = load[sorted[end - 1]];
  for (;;) {
    while (start > 0 && load[sorted[start - 1]] === level) start--;
    for (let i = end - 1; i >= start; i--) {
      const member = sorted[i];
      if (canDonate(member)) {
        yield { member, level };
      } else {
        end--;
        sorted[i] = sorted[end];
        sorted[end] = member;
      }
    }
    if (end === 0) return;
    level = end > start ? level - 1 : load[sorted[start - 1]];
  }
}

function assignmentOf(members: readonly Member[], topics: readonly Topic[]): GroupAssignment {
  const assignments = members.map(() => new Map<string, Set<number>>());
  for (const { topicId, owners } of topics) {
    owners.forEach((owner, partition) => {
      const partitions = assignments[owner].get(topicId);
      if (partitions !== undefined) partitions.add(partition);
      else assignments[owner].set(topicId, new Set([partition]));
    });
  }
  return new Map(members.map(({ memberId }, i) => [memberId, assignments[i]]));
}
