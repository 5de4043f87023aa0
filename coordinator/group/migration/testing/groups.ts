/** Builds classic and mixed groups for migration tests. */
import { assertThrows } from "../../../../lib/testing/assert.ts";
import { type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import {
  assignmentBytes,
  ClassicClient,
  type ClassicClientOptions,
  type Partitions,
} from "../../../testing/classic_client.ts";
import { TestConsumerGroups } from "../../../testing/test_consumer_groups.ts";

export const errorOf = (run: () => unknown): ErrorName => assertThrows(run, KafkaError).errorName;

/** Creates a coordinator with a four-partition `topic` and no assignment or rebalance delays. */
export function testGroups(config: Readonly<Record<string, string>> = {}): TestConsumerGroups {
  const test = new TestConsumerGroups({
    "group.consumer.assignment.interval.ms": "0",
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.assignors": "range",
    ...config,
  });
  test.setTopic("topic", 4);
  return test;
}

/**
 * Creates a stable classic group whose members own consecutive ranges of the topic. The first is
 * the leader.
 */
export function classicGroup(
  test: TestConsumerGroups,
  ...options: ClassicClientOptions[]
): ClassicClient[] {
  const clients = options.map((each) => new ClassicClient(test, each));
  const joins = clients.map((client) => client.join());
  test.advance(0);
  joins.forEach((joinCall, i) => clients[i].adopt(joinCall.response));
  const count = 4 / clients.length;
  const shares = clients.map((_, i): Partitions => ({
    topic: Array.from({ length: count }, (_, p) => i * count + p),
  }));
  const assignments = clients.map(({ memberId }, i) => ({
    memberId,
    assignment: assignmentBytes(shares[i]),
  }));
  clients.forEach((client, i) => client.synced(i === 0 ? { assignments } : {}));
  return clients;
}

/** Returns the partitions that the coordinator has assigned to a member. */
export function assignedTo(test: TestConsumerGroups, memberId: string): number[] {
  const epochs = test.group().requireMember(memberId).assigned.get(test.topicId("topic"));
  return [...epochs?.keys() ?? []].sort();
}

/** Sends a heartbeat that reports these partitions as owned. */
export function acknowledge(test: TestConsumerGroups, memberId: string, partitions: number[]) {
  return test.heartbeat({
    memberId,
    memberEpoch: test.group().requireMember(memberId).memberEpoch,
    topicPartitions: partitions.length === 0
      ? []
      : [{ topicId: test.topicId("topic"), partitions }],
  });
}

/**
 * Creates a consumer group in which the member `consumer` and a classic member own two partitions
 * each.
 */
export function mixedGroup(
  test: TestConsumerGroups,
  options: ClassicClientOptions = {},
): ClassicClient {
  test.join("consumer");
  const classic = new ClassicClient(test, options);
  classic.joined();
  classic.synced();
  acknowledge(test, "consumer", [0, 1, 2, 3]);
  acknowledge(test, "consumer", assignedTo(test, "consumer"));
  classic.joined();
  classic.synced();
  return classic;
}
