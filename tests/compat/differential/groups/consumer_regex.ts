/** Subscriptions by regular expression (RE2), which require version 1 of ConsumerGroupHeartbeat. */
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import {
  ConsumerMember,
  describe,
  firstHeartbeat,
  heartbeatUntilStable,
  untilAssigned,
} from "./consumer_member.ts";
import { LATEST } from "./levels.ts";
import { TOPIC_A, TOPIC_B, waitForCoordinatorMetadata } from "./setup.ts";

/** Creates a member that subscribes to a regular expression. */
function matching(
  client: ScenarioClient,
  name: string,
  groupId: string,
  regex: string,
): ConsumerMember {
  return new ConsumerMember(client, name, groupId, {
    subscribedTopicNames: null,
    subscribedTopicRegex: regex,
    serverAssignor: "range",
  });
}

/** Expressions, each with the number of partitions that it matches in the shared topics. */
const EXPRESSIONS: [regex: string, partitions: number][] = [
  ["groups-a", 4],
  ["groups-.", 6],
  ["groups-[ab]", 6],
  ["groups-(a|none)", 4],
  ["(?i)GROUPS-A", 4],
  ["^groups-b$", 2],
  ["groups", 0],
  ["roups-a", 0],
  ["groups-\\w", 6],
  ["groups-\\Qa\\E", 4],
  ["groups-a|groups-b", 6],
  ["(?P<letter>groups-)a", 4],
  ["groups-none", 0],
];

/** Expressions that RE2 rejects, although java.util.regex accepts some of them. */
const MALFORMED = [
  "(",
  "[a",
  "a**",
  "*",
  "a{1001}",
  "(a)\\1",
  "(?=groups)",
  "(?<!x)a",
  "\\",
  "a++",
  "(?x)a",
];

async function expressions(client: ScenarioClient): Promise<void> {
  for (const [i, [regex, partitions]] of EXPRESSIONS.entries()) {
    const member = matching(client, "member", client.unique(`group ${i}`), regex);
    await member.join(`"${regex}": join`);
    await untilAssigned(member, partitions);
    await describe(client, `"${regex}": described`, member.groupId);
  }
}

async function malformed(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  for (const regex of MALFORMED) {
    const body = firstHeartbeat(groupId, "m", {
      subscribedTopicNames: null,
      subscribedTopicRegex: regex,
    });
    await client.send(`"${regex}"`, ConsumerGroupHeartbeat, body);
  }
  await describe(client, "described", groupId);
  const member = new ConsumerMember(client, "m", groupId);
  await member.join("join with names");
  await member.heartbeat("a bad expression later", { subscribedTopicRegex: "(" });
  await member.heartbeat("the member is unaffected");
  await describe(client, "described with names", groupId);
}

/** Subscribes by name, by expression, by both and by neither. */
async function changes(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = matching(client, "one", groupId, "groups-a");
  await one.join("join");
  await untilAssigned(one, 4);
  await one.full("resolved");
  await one.heartbeat("names as well", { subscribedTopicNames: [TOPIC_B] });
  await heartbeatUntilStable([one]);
  await describe(client, "names as well: described", groupId);
  await one.heartbeat("no expression", { subscribedTopicRegex: "" });
  await heartbeatUntilStable([one]);
  await describe(client, "no expression: described", groupId);
  await one.heartbeat("neither", { subscribedTopicNames: [] });
  await heartbeatUntilStable([one]);
  await describe(client, "neither: described", groupId);
  await one.leave("leave");

  const both = new ConsumerMember(client, "both", client.unique("both"), {
    subscribedTopicNames: [TOPIC_A],
    subscribedTopicRegex: "groups-b",
    serverAssignor: "range",
  });
  await both.join("names and expression");
  await untilAssigned(both, 6);
  await describe(client, "names and expression: described", both.groupId);
  const empty = matching(client, "empty", client.unique("empty"), "");
  await empty.join("an empty expression");
  await describe(client, "an empty expression: described", empty.groupId);
}

/** Two members share an expression, and a third subscribes by name. */
async function shared(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = matching(client, "one", groupId, "groups-a");
  await one.join("one joins");
  await untilAssigned(one, 4);
  const two = matching(client, "two", groupId, "groups-a");
  await two.join("two joins with the same expression");
  await heartbeatUntilStable([one, two]);
  await describe(client, "two share", groupId);
  const three = new ConsumerMember(client, "three", groupId, {
    subscribedTopicNames: [TOPIC_A],
    serverAssignor: "range",
  });
  await three.join("three joins by name");
  await heartbeatUntilStable([one, two, three]);
  await describe(client, "three share", groupId);
  await two.leave("two leaves");
  await one.leave("one leaves");
  await heartbeatUntilStable([three]);
  await describe(client, "one is left", groupId);
}

/** An expression matches a newly created topic. */
async function newTopics(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const prefix = client.unique("some-");
  const one = matching(client, "one", groupId, `${prefix}.*`);
  const topic = await client.topic("some-x", 2);
  await waitForCoordinatorMetadata(client.target, { [topic]: 2 });
  await one.join("join");
  await untilAssigned(one, 2);
  await describe(client, "described", groupId);
}

export const CONSUMER_REGEX: readonly Scenario[] = [
  { title: "expressions", levels: LATEST, run: expressions },
  { title: "malformed expressions", levels: LATEST, run: malformed },
  { title: "changed expressions", levels: LATEST, run: changes },
  { title: "shared expressions", levels: LATEST, run: shared },
  { title: "new topics", levels: LATEST, run: newTopics },
];
