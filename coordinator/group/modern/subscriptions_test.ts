import { assertEquals } from "../../../lib/testing/assert.ts";
import { type ConsumerMember, newMember } from "../consumer/member.ts";
import { type ResolvedPattern, Subscriptions, type SubscriptionType } from "./subscriptions.ts";

const member = (names: readonly string[], pattern = ""): ConsumerMember => ({
  ...newMember("m"),
  subscribedTopicNames: new Set(names),
  subscribedTopicRegex: pattern,
});

const resolved = (...topics: string[]): ResolvedPattern => ({
  topics: new Set(topics),
  version: 1,
  timestamp: 1,
});

function typeOf(
  members: readonly ConsumerMember[],
  patterns: Readonly<Record<string, ResolvedPattern>> = {},
): SubscriptionType {
  const subscriptions = new Subscriptions();
  for (const one of members) subscriptions.replace(null, one);
  for (const [pattern, topics] of Object.entries(patterns)) {
    subscriptions.setResolved(pattern, topics);
  }
  return subscriptions.type(members.length);
}

Deno.test("Subscriptions: are homogeneous only if all members name the same topics", () => {
  assertEquals(typeOf([]), "homogeneous");
  assertEquals(typeOf([member(["a", "b"]), member(["b", "a"])]), "homogeneous");
  assertEquals(typeOf([member(["a", "b"]), member(["a"])]), "heterogeneous");
  assertEquals(typeOf([member(["a"]), member([])]), "heterogeneous");
});

Deno.test("Subscriptions: a shared pattern is homogeneous unless a member has names or another pattern", () => {
  const a = { "a.*": resolved("a1", "a2") };
  assertEquals(typeOf([member([], "a.*"), member([], "a.*")], a), "homogeneous");
  assertEquals(typeOf([member([], "a.*"), member(["a1"])], a), "heterogeneous");
  assertEquals(typeOf([member(["b"], "a.*"), member([], "a.*")], a), "heterogeneous");
  assertEquals(typeOf([member([], "a.*"), member([], "b.*")], a), "heterogeneous");
});

Deno.test("Subscriptions: a topic is subscribed while any name or pattern refers to it", () => {
  const subscriptions = new Subscriptions();
  const named = member(["a1"]);
  subscriptions.replace(null, named);
  subscriptions.setResolved("a.*", resolved("a1", "a2"));
  subscriptions.replace(named, null);
  assertEquals([...subscriptions.topicNames].sort(), ["a1", "a2"]);
  subscriptions.setResolved("a.*", resolved("a2"));
  assertEquals([...subscriptions.topicNames], ["a2"]);
  subscriptions.setResolved("a.*", null);
  assertEquals([...subscriptions.topicNames], []);
});

Deno.test("Subscriptions: a copy is independent of the original", () => {
  const subscriptions = new Subscriptions();
  subscriptions.replace(null, member(["a"], "x"));
  const copy = subscriptions.copy();
  copy.replace(member(["a"], "x"), null);
  assertEquals([subscriptions.hasTopic("a"), subscriptions.subscriberCount("x")], [true, 1]);
  assertEquals([copy.hasTopic("a"), copy.subscriberCount("x"), copy.patternCount], [false, 0, 0]);
});

Deno.test("Subscriptions: hasAnyTopic() works whichever set is smaller", () => {
  const subscriptions = new Subscriptions();
  subscriptions.replace(null, member(["a", "b", "c"]));
  assertEquals(subscriptions.hasAnyTopic(new Set(["c"])), true);
  assertEquals(subscriptions.hasAnyTopic(new Set(["d"])), false);
  assertEquals(subscriptions.hasAnyTopic(new Set(["c", "d", "e", "f"])), true);
  assertEquals(subscriptions.hasAnyTopic(new Set(["d", "e", "f", "g"])), false);
});
