/** The invariants of a consumer group. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ConsumerGroup } from "../group/consumer/consumer_group.ts";
import type { ConsumerMember } from "../group/consumer/member.ts";
import type { Group } from "../group/group.ts";
import { GROUP_ID, type TestConsumerGroups } from "./test_consumer_groups.ts";

/** A model consumer of either protocol. */
export interface ModelMember {
  readonly alive: boolean;
  readonly memberId: string;
  /** The partitions that it is consuming, by topic id. */
  readonly owned: ReadonlyMap<string, ReadonlySet<number>>;
  subscribesTo(name: string): boolean;
}

/**
 * Checks the invariants after every event. Epochs are tracked only while the group is a consumer
 * group.
 */
export class ConsumerInvariants {
  private epochs = { group: 0, assignment: 0 };
  private memberEpochs = new Map<string, number>();

  check(test: TestConsumerGroups, consumers: readonly ModelMember[]): void {
    const group = test.store.find(GROUP_ID);
    checkOwners(group, consumers);
    if (!(group instanceof ConsumerGroup)) {
      this.epochs = { group: 0, assignment: 0 };
      this.memberEpochs.clear();
      return;
    }
    checkAssignments(group);
    this.checkEpochs(group);
  }

  private checkEpochs(group: ConsumerGroup): void {
    const { groupEpoch, assignmentEpoch } = group;
    assert(groupEpoch >= this.epochs.group, "the group epoch decreased");
    assert(assignmentEpoch >= this.epochs.assignment, "the assignment epoch decreased");
    assert(assignmentEpoch <= groupEpoch, "the assignment epoch exceeds the group epoch");
    this.epochs = { group: groupEpoch, assignment: assignmentEpoch };
    const now = new Map<string, number>();
    for (const { memberId, memberEpoch } of group.members.values()) {
      assert(memberEpoch <= assignmentEpoch, "a member epoch exceeds the assignment epoch");
      const before = this.memberEpochs.get(memberId) ?? 0;
      const hasLeftTemporarily = before < 0 || memberEpoch === -2;
      assert(hasLeftTemporarily || memberEpoch >= before, "a member epoch decreased");
      now.set(memberId, memberEpoch);
    }
    this.memberEpochs = now;
  }
}

const keyOf = (topicId: string, partition: number) => `${topicId}/${partition}`;

/** Checks that no two members are consuming the same partition. */
function checkOwners(group: Group | undefined, consumers: readonly ModelMember[]): void {
  const owners = new Map<string, string>();
  for (const consumer of consumers) {
    if (group?.hasMember(consumer.memberId) !== true) continue;
    for (const [topicId, partitions] of consumer.owned) {
      for (const partition of partitions) {
        const key = keyOf(topicId, partition);
        assert(!owners.has(key), `${key} is owned by ${owners.get(key)} and ${consumer.memberId}`);
        owners.set(key, consumer.memberId);
      }
    }
  }
}

/** Checks that the group assigns no partition twice, including partitions pending revocation. */
function checkAssignments(group: ConsumerGroup): void {
  const held = new Set<string>();
  for (const { assigned, pendingRevocation } of group.members.values()) {
    for (const assignment of [assigned, pendingRevocation]) {
      for (const [topicId, epochs] of assignment) {
        for (const partition of epochs.keys()) {
          const key = keyOf(topicId, partition);
          assert(!held.has(key), `${key} is assigned twice`);
          held.add(key);
        }
      }
    }
  }
}

/** Returns a group's persistent state in a form that does not depend on record order. */
export function stateOf(test: TestConsumerGroups): unknown {
  if (test.store.find(GROUP_ID) === undefined) return null;
  const group = test.group();
  const byId = (a: { memberId: string }, b: { memberId: string }) =>
    a.memberId < b.memberId ? -1 : 1;
  const { subscriptions } = group;
  return {
    epochs: [group.groupEpoch, group.assignmentEpoch, group.assignmentTimestamp],
    metadataHash: group.metadataHash,
    members: [...group.members.values()].sort(byId).map(normalizeMember),
    targets: [...group.members.keys()].sort().map((id) => group.targetOf(id)),
    topics: [...subscriptions.topicNames].sort(),
    patterns: new Map(subscriptions.resolvedPatterns),
    subscription: subscriptions.type(group.memberCount),
    statics: [...group.members.values()].sort(byId).map(({ instanceId }) =>
      instanceId === null ? null : group.staticMember(instanceId)?.memberId
    ),
    described: group.state,
  };
}

/** Normalizes a member, because one decoded from a record has extra fields. */
function normalizeMember(member: ConsumerMember): unknown {
  const { classic } = member;
  if (classic === null) return member;
  const protocols = classic.supportedProtocols.map(({ name, metadata }) => ({ name, metadata }));
  return { ...member, classic: { sessionTimeoutMs: classic.sessionTimeoutMs, protocols } };
}

/** Checks that every partition of every subscribed topic is owned by exactly one subscriber. */
export function checkComplete(
  test: TestConsumerGroups,
  consumers: readonly ModelMember[],
): void {
  const alive = consumers.filter((consumer) => consumer.alive);
  for (const name of test.topicNames()) {
    const subscribers = alive.filter((consumer) => consumer.subscribesTo(name));
    const owned = subscribers.flatMap((
      consumer,
    ) => [...consumer.owned.get(test.topicId(name)) ?? []]);
    const all = Array.from({ length: test.partitionCount(name) }, (_, p) => p);
    assertEquals(owned.sort((a, b) => a - b), subscribers.length === 0 ? [] : all, name);
  }
  const topicIds = new Set(test.topicNames().map((name) => test.topicId(name)));
  for (const { owned } of alive) {
    for (const topicId of owned.keys()) {
      assert(topicIds.has(topicId), "a deleted topic is still owned");
    }
  }
}
