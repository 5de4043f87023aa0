/**
 * The `simple` assignor of share groups (KIP-932). With M members and P partitions, each partition
 * goes to ceil(M / P) members, and the members' partition counts differ by at most one. Members keep
 * their partitions if possible. With different subscriptions, each topic is assigned separately.
 */
import { forEachInSteps, mapInSteps, type Steps } from "../../../lib/async/steps.ts";
import { type Target, targetOf } from "../modern/assignment.ts";

export const SIMPLE_ASSIGNOR = "simple";

export interface AssignorMember {
  readonly memberId: string;
  readonly subscribedTopicNames: ReadonlySet<string>;
  /** The member's previous target. */
  readonly assigned: Target;
}

export interface AssignableTopic {
  readonly id: string;
  readonly name: string;
  readonly partitions: ReadonlySet<number>;
}

/** Topics, and members that subscribe to all of them. */
interface Pool {
  readonly members: readonly AssignorMember[];
  readonly topics: readonly AssignableTopic[];
}

interface Partition {
  readonly topicId: string;
  readonly index: number;
  memberCount: number;
}

interface Holder {
  readonly memberId: string;
  readonly partitions: Partition[];
  quota: number;
}

/** `topics` are the subscribed ones. Members without partitions are omitted from the result. */
export function* assignSimple(
  members: readonly AssignorMember[],
  topics: readonly AssignableTopic[],
  isHomogeneous: boolean,
): Steps<Map<string, Target>> {
  const targets = new Map<string, Map<string, Set<number>>>();
  const pools = isHomogeneous ? [{ members, topics }] : yield* poolsByTopic(members, topics);
  for (const pool of pools) {
    for (const { memberId, partitions } of yield* balance(pool)) {
      let target = targets.get(memberId);
      if (target === undefined) targets.set(memberId, target = new Map());
      for (const { topicId, index } of partitions) {
        target.set(topicId, (target.get(topicId) ?? new Set<number>()).add(index));
      }
      yield;
    }
  }
  return targets;
}

function* poolsByTopic(
  members: readonly AssignorMember[],
  topics: readonly AssignableTopic[],
): Steps<Iterable<Pool>> {
  const byName = new Map(
    topics.map((topic) => [topic.name, { topics: [topic], members: [] as AssignorMember[] }]),
  );
  yield* forEachInSteps(members, (member) => {
    for (const name of member.subscribedTopicNames) byName.get(name)?.members.push(member);
  });
  return byName.values();
}

function* balance({ members, topics }: Pool): Steps<Holder[]> {
  const byTopic = new Map<string, Map<number, Partition>>();
  const partitions: Partition[] = [];
  yield* forEachInSteps(topics, ({ id: topicId, partitions: indexes }) => {
    const byIndex = new Map<number, Partition>();
    for (const index of indexes) {
      const partition = { topicId, index, memberCount: 0 };
      byIndex.set(index, partition);
      partitions.push(partition);
    }
    byTopic.set(topicId, byIndex);
  });
  if (members.length === 0 || partitions.length === 0) return [];
  const sharing = Math.ceil(members.length / partitions.length);
  const total = sharing * partitions.length;
  const ranked = yield* mapInSteps(
    members,
    ({ memberId, assigned }) => ({ memberId, previous: retained(assigned, byTopic) }),
  );
  // The members that have the most partitions get the larger quotas, so that fewer partitions move.
  const holders = ranked
    .sort((a, b) => b.previous.length - a.previous.length)
    .map(({ memberId, previous }, rank): Holder => {
      const quota = Math.floor(total / members.length) + (rank < total % members.length ? 1 : 0);
      const kept = previous.filter(({ memberCount }) => memberCount < sharing).slice(0, quota);
      for (const partition of kept) partition.memberCount++;
      return { memberId, partitions: kept, quota };
    });
  yield* fill(holders, vacancies(partitions, sharing), sharing);
  return holders;
}

/** Returns the partitions of a previous target that are still assignable. */
function retained(
  assigned: Target,
  byTopic: ReadonlyMap<string, ReadonlyMap<number, Partition>>,
): Partition[] {
  const found: Partition[] = [];
  for (const topicId of (assigned.size < byTopic.size ? assigned : byTopic).keys()) {
    for (const index of targetOf(assigned, topicId)) {
      const partition = byTopic.get(topicId)?.get(index);
      if (partition !== undefined) found.push(partition);
    }
  }
  return found;
}

/** Lists each partition once for every member that it lacks, to be taken from the end. */
function vacancies(partitions: readonly Partition[], sharing: number): Partition[] {
  const found: Partition[] = [];
  for (let level = 0; level < sharing; level++) {
    for (const each of partitions) if (each.memberCount <= level) found.push(each);
  }
  return found.reverse();
}

/** Fills the quotas round robin, which spreads each topic over the members. */
function* fill(holders: readonly Holder[], vacant: Partition[], sharing: number): Steps<void> {
  const isUnfilled = ({ partitions, quota }: Holder) => partitions.length < quota;
  for (let open = holders.filter(isUnfilled); open.length > 0; open = open.filter(isUnfilled)) {
    for (const holder of open) {
      const partition = vacant.pop()!;
      // If partitions are shared, no quota exceeds two.
      const isDuplicate = sharing > 1 && holder.partitions.includes(partition);
      holder.partitions.push(isDuplicate ? exchange(partition, holders) : partition);
    }
    yield;
  }
}

/**
 * Gives `partition` to a member that lacks it, and returns one of that member's partitions instead.
 * Such a member exists, because every member has a partition by the time that one gets its second.
 */
function exchange(partition: Partition, holders: readonly Holder[]): Partition {
  const { partitions } = holders.findLast(({ partitions }) =>
    partitions.length > 0 && !partitions.includes(partition)
  )!;
  return partitions.splice(-1, 1, partition)[0];
}
