import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { assignedIn, TestConsumerGroups } from "../../testing/test_consumer_groups.ts";

/** Creates a coordinator with the topics `orders-eu`, `orders-us` and `payments`. */
function withTopics(config: Record<string, string> = {}): TestConsumerGroups {
  const test = new TestConsumerGroups({ "group.consumer.assignment.interval.ms": "0", ...config });
  for (const name of ["orders-eu", "orders-us", "payments"]) test.setTopic(name, 2);
  return test;
}

/** Returns the names of the topics in a response's assignment. */
const topicsIn = (test: TestConsumerGroups, response: ReturnType<TestConsumerGroups["join"]>) => {
  const assigned = assignedIn(response);
  const ids = Object.keys(assigned ?? {});
  return assigned === null
    ? null
    : test.topicNames().filter((name) => ids.includes(test.topicId(name)));
};

const joinWith = (test: TestConsumerGroups, memberId: string, subscribedTopicRegex: string) =>
  test.join(memberId, { subscribedTopicRegex });

const resolvedIn = (test: TestConsumerGroups) =>
  Object.fromEntries(
    [...test.group().subscriptions.resolvedPatterns].map((
      [pattern, { topics }],
    ) => [pattern, [...topics].sort()]),
  );

Deno.test("patterns: are resolved after the heartbeat and assigned on the next one", () => {
  const test = withTopics();
  const joined = joinWith(test, "a", "orders-.*");
  assertEquals(joined.memberEpoch, 1);
  assertEquals(topicsIn(test, joined), []);
  assertEquals(resolvedIn(test), {});
  test.advance(0);
  assertEquals(resolvedIn(test), { "orders-.*": ["orders-eu", "orders-us"] });
  const response = test.heartbeat({ memberId: "a", memberEpoch: 1 });
  assertEquals(response.memberEpoch, 2);
  assertEquals(topicsIn(test, response), ["orders-eu", "orders-us"]);
});

Deno.test("patterns: a heartbeat with an invalid pattern is rejected and changes nothing", () => {
  const test = withTopics();
  const error = assertThrows(() => joinWith(test, "a", "orders-(.*"), KafkaError);
  assertEquals(error.errorName, "INVALID_REGULAR_EXPRESSION");
  assertEquals(test.runtime.records.length, 0);
  joinWith(test, "a", "orders-.*");
  assertThrows(
    () => test.heartbeat({ memberId: "a", memberEpoch: 1, subscribedTopicRegex: "[" }),
    KafkaError,
  );
  assertEquals(test.group().requireMember("a").subscribedTopicRegex, "orders-.*");
});

Deno.test("patterns: an empty pattern is accepted and matches no topics", () => {
  const test = withTopics();
  const response = joinWith(test, "a", "");
  assertEquals(topicsIn(test, response), []);
  test.advance(0);
  assertEquals(resolvedIn(test), {});
  assertEquals(test.group().requireMember("a").subscribedTopicRegex, "");
});

Deno.test("patterns: an already resolved pattern is assigned immediately", () => {
  const test = withTopics();
  joinWith(test, "a", "orders-.*");
  test.advance(0);
  test.heartbeat({ memberId: "a", memberEpoch: 1 });
  assertEquals(joinWith(test, "b", "orders-.*").memberEpoch, 3);
});

Deno.test("patterns: a member's topic names and pattern are combined", () => {
  const test = withTopics();
  test.join("a", { subscribedTopicNames: ["payments"], subscribedTopicRegex: "orders-e.*" });
  test.advance(0);
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2 });
  assertEquals(topicsIn(test, response), ["orders-eu", "payments"]);
});

Deno.test("patterns: new topics trigger a refresh on a heartbeat, at most every ten seconds", () => {
  const test = withTopics();
  joinWith(test, "a", "orders-.*");
  test.advance(0);
  test.heartbeat({ memberId: "a", memberEpoch: 1 });
  test.setTopic("orders-asia", 1);
  test.advance(10_000);
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  test.advance(0);
  assertEquals(resolvedIn(test)["orders-.*"].length, 2);
  test.advance(1);
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  test.advance(0);
  assertEquals(resolvedIn(test)["orders-.*"], ["orders-asia", "orders-eu", "orders-us"]);
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2 });
  assertEquals(topicsIn(test, response), ["orders-eu", "orders-us", "orders-asia"]);
});

Deno.test("patterns: are refreshed after the refresh interval even without new topics", () => {
  const test = withTopics({ "group.consumer.regex.refresh.interval.ms": "30000" });
  joinWith(test, "a", "orders-.*");
  test.advance(0);
  const matchedAt = () => test.group().subscriptions.resolvedPatterns.get("orders-.*")!.timestamp;
  const first = matchedAt();
  test.advance(30_000);
  test.heartbeat({ memberId: "a", memberEpoch: 1 });
  test.advance(0);
  assertEquals(matchedAt(), first);
  test.advance(1);
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  test.advance(0);
  assertEquals(matchedAt(), first + 30_001);
  assertEquals(test.group().groupEpoch, 2);
});

Deno.test("patterns: a second pattern waits for the ten-second minimum interval", () => {
  const test = withTopics();
  joinWith(test, "a", "orders-.*");
  test.advance(0);
  joinWith(test, "b", "pay.*");
  test.advance(5_000);
  test.heartbeat({ memberId: "b", memberEpoch: 2 });
  test.advance(0);
  assertEquals(Object.keys(resolvedIn(test)), ["orders-.*"]);
  test.advance(5_001);
  test.heartbeat({ memberId: "b", memberEpoch: 2 });
  test.advance(0);
  assertEquals(resolvedIn(test), {
    "orders-.*": ["orders-eu", "orders-us"],
    "pay.*": ["payments"],
  });
});

Deno.test("patterns: a resolution is deleted when its last subscriber unsubscribes or leaves", () => {
  const test = withTopics();
  joinWith(test, "a", "orders-.*");
  joinWith(test, "b", "orders-.*");
  test.advance(0);
  test.heartbeat({ memberId: "a", memberEpoch: 1, subscribedTopicRegex: "pay.*" });
  assertEquals(Object.keys(resolvedIn(test)), ["orders-.*"]);
  test.heartbeat({ memberId: "b", memberEpoch: -1 });
  assertEquals(resolvedIn(test), {});
  assertEquals(test.group().isSubscribedTo("orders-eu"), false);
});

Deno.test("patterns: switching to topic names revokes the pattern's partitions", () => {
  const test = withTopics();
  joinWith(test, "a", "orders-.*");
  test.advance(0);
  test.heartbeat({ memberId: "a", memberEpoch: 1 });
  const response = test.heartbeat({
    memberId: "a",
    memberEpoch: 2,
    subscribedTopicRegex: "",
    subscribedTopicNames: ["payments"],
    topicPartitions: [],
  });
  assertEquals(topicsIn(test, response), ["payments"]);
  assertEquals(response.memberEpoch, 3);
  assertEquals(resolvedIn(test), {});
});

Deno.test("patterns: switching to an unresolved pattern revokes the old partitions immediately", () => {
  const test = withTopics();
  joinWith(test, "a", "orders-.*");
  test.advance(0);
  test.heartbeat({ memberId: "a", memberEpoch: 1 });
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2, subscribedTopicRegex: "pay.*" });
  assertEquals(topicsIn(test, response), []);
  assertEquals(response.memberEpoch, 2);
});

Deno.test("patterns: are resolved in chunks so that other commands can run", () => {
  const test = new TestConsumerGroups({ "group.consumer.assignment.interval.ms": "0" });
  for (let i = 0; i < 300; i++) test.setTopic(`topic-${i}`, 1);
  for (let m = 0; m < 40; m++) {
    test.join(`m${m}`, { subscribedTopicRegex: `topic-.*${m}`, serverAssignor: "range" });
  }
  // The first member's pattern is resolved alone, and all patterns ten seconds later.
  test.advance(10_001);
  test.heartbeat({ memberId: "m0", memberEpoch: 2 });
  let chunks = 0;
  const { timers } = test.runtime.context;
  const schedule = timers.schedule.bind(timers);
  timers.schedule = (key, delayMs, command) => {
    if (key.startsWith("consumer-patterns")) chunks++;
    schedule(key, delayMs, command);
  };
  test.advance(0);
  assertEquals(chunks, Math.floor((40 * 301) / 5000));
  assertEquals(Object.keys(resolvedIn(test)).length, 40);
  assertEquals(resolvedIn(test)["topic-.*39"].length, 3);
});

Deno.test("patterns: a finished resolution does not re-create a deleted group", () => {
  const test = withTopics();
  joinWith(test, "a", "orders-.*");
  test.runtime.run({ records: test.group().tombstones(), response: undefined });
  const records = test.runtime.records.length;
  test.advance(0);
  assertEquals(test.runtime.records.length, records);
  assertEquals(test.store.size, 0);
});
