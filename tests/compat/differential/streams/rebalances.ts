/** Streams groups whose members, topics and configs change. */
import {
  copartitioned,
  topicInfo,
  topologyOf,
} from "../../../../coordinator/group/streams/testing/topologies.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { DescribeConfigs } from "../../../../protocol/messages/32_describe_configs.ts";
import { CreatePartitions } from "../../../../protocol/messages/37_create_partitions.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { StreamsGroupDescribe } from "../../../../protocol/messages/89_streams_group_describe.ts";
import { GROUP_SIZE_MAX } from "../groups/node_configs.ts";
import { TOPIC_A, TOPIC_B, until } from "../groups/setup.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { deleteTopics } from "../topics_setup.ts";
import { reconcile, scenario, STATELESS, StreamsMember } from "./streams_member.ts";

const TOPIC_RESOURCE = 2;
const GROUP_RESOURCE = 32;

/** Returns the ID of a new group with these configs, once the broker has applied them. */
async function configuredGroup(client: ScenarioClient, values: Record<string, number>) {
  const resource = { resourceType: GROUP_RESOURCE, resourceName: client.unique("group") };
  const configs = Object.entries(values).map(([name, value]) => ({ name, value: String(value) }));
  await client.send("configured", IncrementalAlterConfigs, {
    resources: [{ ...resource, configs }],
  });
  await until("group configs were not applied", client.target, async () => {
    const resources = [{ ...resource, configurationKeys: [configs[0].name] }];
    const { results } = await client.sendUnsaved(DescribeConfigs, { resources });
    return results[0].configs[0].value === configs[0].value;
  });
  return resource.resourceName;
}

const twoMembers = scenario("two members", async (client) => {
  const groupId = client.unique("group");
  const [a, b] = ["a", "b"].map((id) => new StreamsMember(client, groupId, id));
  await a.join("joins", { userEndpoint: { host: "a", port: 1 } });
  await a.acknowledge("runs all tasks");
  await b.join("joins", { userEndpoint: { host: "b", port: 2 } });
  await a.describeGroup("reconciling");
  await a.heartbeat("must revoke");
  await a.heartbeat("has not revoked");
  await b.acknowledge("waits");
  await reconcile("grows", [a, b]);
  await a.describeGroup("stable");
  await b.leave("leaves and requests a shutdown", { shutdownApplication: true });
  await a.describeGroup("assigning");
  await reconcile("shrinks", [a]);
  await a.leave();
  await a.describeGroup("empty");
  await b.join("joins the empty group");
});

const standbys = scenario("standby tasks", async (client) => {
  const groupId = await configuredGroup(client, { "streams.num.standby.replicas": 1 });
  const stateChangelogTopics = [topicInfo(client.unique("changelog"))];
  const topology = topologyOf({ sourceTopics: [TOPIC_A], stateChangelogTopics });
  const [a, b] = ["a", "b"].map((id) => new StreamsMember(client, groupId, id, topology));
  await a.join("joins");
  await a.until("gets tasks");
  await b.join("joins", { userEndpoint: { host: "b", port: 2 } });
  await reconcile("grows", [a, b]);
  await a.describeGroup("stable");
  await a.leave();
  await reconcile("fails over", [b]);
  await a.join("joins the same process", { processId: "process-b" });
  await reconcile("shares the process", [a, b]);
  await deleteTopics(client.target, [stateChangelogTopics[0].name]);
});

const internalTopics = scenario("internal topics", async (client) => {
  const name = client.unique("repartition");
  const topicConfigs = [{ key: "retention.ms", value: "12345" }];
  const topology = topologyOf({ sourceTopics: [TOPIC_A], repartitionSinkTopics: [name] }, {
    sourceTopics: [TOPIC_B],
    repartitionSourceTopics: [topicInfo(name, { topicConfigs, replicationFactor: 1 })],
    copartitionGroups: [copartitioned([0], [0])],
  });
  const member = new StreamsMember(client, client.unique("group"), "a", topology);
  await member.join("joins");
  await member.until("gets tasks");
  await member.describeGroup("ready");
  const resource = { resourceType: TOPIC_RESOURCE, resourceName: name };
  const resources = [{ ...resource, configurationKeys: ["retention.ms"] }];
  await client.send("created", DescribeConfigs, { resources });
  await deleteTopics(client.target, [name]);
});

const failedCreation = scenario("failed creation", async (client) => {
  const topicConfigs = [{ key: "no.such.key", value: "1" }];
  const stateChangelogTopics = [topicInfo(client.unique("changelog"), { topicConfigs })];
  const topology = topologyOf({ sourceTopics: [TOPIC_A], stateChangelogTopics });
  const member = new StreamsMember(client, client.unique("group"), "a", topology);
  await member.join("joins");
  await member.until("sees it", ({ status }) => /failed/.test(status?.[0]?.statusDetail ?? ""));
  await member.describeGroup("not ready");
  for (const state of ["NotReady", "not_ready", "Stable"]) {
    await client.send(state, ListGroups, { statesFilter: [state], typesFilter: ["Streams"] });
  }
});

const sourceChanges = scenario("source changes", async (client) => {
  const topology = topologyOf({ sourceTopics: [client.unique("source")] });
  const member = new StreamsMember(client, client.unique("group"), "a", topology);
  await member.join("joins");
  const name = await client.topic("source", 2);
  await member.until("gets tasks");
  const topics = [{ name, count: 3, assignments: null }];
  await client.send("grown", CreatePartitions, { topics, timeoutMs: 5_000 });
  await member.until("gets another task");
  await deleteTopics(client.target, [name]);
  await member.until("loses its tasks", ({ activeTasks }) => activeTasks !== null);
  await reconcile("stops", [member]);
  await member.describeGroup("not ready");
});

const topologyEpochs = scenario("topology epochs", async (client) => {
  const groupId = client.unique("group");
  const [a, b] = ["a", "b"].map((id) => new StreamsMember(client, groupId, id));
  const other = topologyOf({ sourceTopics: [TOPIC_B] });
  await a.join("joins", { topology: { ...STATELESS, epoch: 1 } });
  await b.join("has another topology", { topology: { ...other, epoch: 1 } });
  await b.join("has a later epoch", { topology: { ...STATELESS, epoch: 2 } });
  await b.join("has an earlier epoch", { topology: other });
  await reconcile("grows", [a, b]);
  await a.describeGroup("described");
  for (const member of [a, b]) await member.leave();
  await a.join("has a later epoch in the empty group", { topology: { ...other, epoch: 2 } });
});

const initialDelay = scenario("initial delay", async (client) => {
  const groupId = await configuredGroup(client, { "streams.initial.rebalance.delay.ms": 1_500 });
  const [a, b] = ["a", "b"].map((id) => new StreamsMember(client, groupId, id, STATELESS, true));
  for (const member of [a, b]) await member.join("joins");
  await a.describeGroup("delayed");
  for (const member of [a, b]) await member.until("gets tasks");
});

const assignmentInterval = scenario("assignment interval", async (client) => {
  const groupId = await configuredGroup(client, { "streams.assignment.interval.ms": 15_000 });
  const members = ["a", "b"].map((id) => new StreamsMember(client, groupId, id));
  for (const member of members) await member.join("joins");
  await reconcile("waits", members);
  await members[0].describeGroup("delayed");
});

const fullGroup = scenario("full group", async (client) => {
  const groupId = client.unique("group");
  const topology = topologyOf({ sourceTopics: [client.unique("missing")] });
  const members = Array.from(
    { length: GROUP_SIZE_MAX + 1 },
    (_, i) => new StreamsMember(client, groupId, `m${i}`, topology),
  );
  for (const member of members) await member.join("joins");
  await members[0].heartbeat("continues");
  await members[0].join("rejoins");
});

const timeouts = scenario("timeouts", async (client) => {
  const groupId = await configuredGroup(client, {
    "streams.session.timeout.ms": 1_500,
    "streams.heartbeat.interval.ms": 500,
  });
  const [a, b] = ["a", "b"].map((id) => new StreamsMember(client, groupId, id));
  await a.join("joins", { rebalanceTimeoutMs: 300 });
  await b.join("joins");
  await a.until("never revokes", ({ errorCode }) => errorCode !== ErrorCode.NONE);
  await b.heartbeat("takes over");
  const isEmpty = ({ groups }: { groups: readonly { groupState: string }[] }) =>
    groups[0]?.groupState === "Empty";
  await client.until("expired", StreamsGroupDescribe, { groupIds: [groupId] }, isEmpty);
});

export const STREAMS_REBALANCES: readonly Scenario[] = [
  twoMembers,
  standbys,
  internalTopics,
  failedCreation,
  sourceChanges,
  topologyEpochs,
  initialDelay,
  assignmentInterval,
  fullGroup,
  timeouts,
];
