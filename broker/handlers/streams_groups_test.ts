import {
  joinFields,
  topicInfo,
  topologyOf,
} from "../../coordinator/group/streams/testing/topologies.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../lib/testing/wait.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { UpdateFeatures } from "../../protocol/messages/57_update_features.ts";
import { StreamsGroupHeartbeat } from "../../protocol/messages/88_streams_group_heartbeat.ts";
import { StreamsGroupDescribe } from "../../protocol/messages/89_streams_group_describe.ts";
import { StreamsGroupTopologyDescriptionUpdate } from "../../protocol/messages/93_streams_group_topology_description_update.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";

const SAFE_DOWNGRADE = 2;
const TOPIC_RESOURCE = 2;

const CONFIG = {
  "offsets.topic.num.partitions": "1",
  "auto.create.topics.enable": "false",
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.streams.assignment.interval.ms": "0",
};

/** Joins or rejoins with a topology that reads `in` and has a changelog with this config. */
function join(client: WireClient, groupId: string, key = "cleanup.policy") {
  const changelog = topicInfo(`${groupId}-log`, { topicConfigs: [{ key, value: "compact" }] });
  const topology = topologyOf({ sourceTopics: ["in"], stateChangelogTopics: [changelog] });
  return client.request(StreamsGroupHeartbeat, 0, { groupId, ...joinFields("m", topology) });
}

async function describe(client: WireClient, groupId: string) {
  return (await client.request(StreamsGroupDescribe, 0, { groupIds: [groupId] })).groups[0];
}

async function prepare(admin: WireClient, configs: Record<string, string> = {}): Promise<void> {
  await admin.request(FindCoordinator, 4, { coordinatorKeys: ["g"] });
  await createTopic(admin, "in", { partitions: 2, configs });
  await waitUntil(
    async () => (await describe(admin, "g")).errorCode === ErrorCode.GROUP_ID_NOT_FOUND,
  );
}

Deno.test("streams groups: a client needs DESCRIBE on every topic, and CREATE to get its internal topics", async () => {
  await using secured = await SecuredBroker.start(CONFIG);
  await prepare(secured.admin);
  const alice = await secured.as("alice");
  await secured.allow({ type: "GROUP", name: "g" }, { name: "in" });
  assertEquals((await join(alice, "g")).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  await secured.allow({ name: "g-log", operation: "DESCRIBE" });
  assertEquals(
    (await join(alice, "g")).status!.map(({ statusDetail }) => statusDetail),
    ["Internal topics are missing: g-log; Unauthorized to CREATE on topics g-log."],
  );
  assertEquals((await describe(alice, "g")).groupState, "NotReady");
  await secured.allow({ name: "g-log", operation: "CREATE" });
  await waitUntil(async () => (await join(alice, "g")).activeTasks!.length > 0);
  const resource = { resourceType: TOPIC_RESOURCE, resourceName: "g-log" };
  const resources = [{ ...resource, configurationKeys: ["cleanup.policy"] }];
  const { results } = await secured.admin.request(DescribeConfigs, 4, { resources });
  assertEquals(results[0].configs[0].value, "compact");

  await secured.allow({ user: "bob", type: "GROUP", name: "g" }, { user: "bob", name: "in" });
  const { errorCode, topology, members } = await describe(await secured.as("bob"), "g");
  assertEquals([errorCode, topology, members], [ErrorCode.TOPIC_AUTHORIZATION_FAILED, null, []]);
});

Deno.test("streams groups: a failed topic creation is reported, and streams.version=0 disables the APIs", async () => {
  await using node = await TestBroker.start(CONFIG);
  const client = await node.connect();
  await prepare(client);
  const detail = await waitFor(async () => {
    const { statusDetail } = (await join(client, "g", "no.such.key")).status![0];
    return statusDetail.includes(";") ? statusDetail : null;
  });
  assertMatch(detail, /; Creation failed: g-log \(.*no\.such\.key.*\)\.$/);
  const update = { feature: "streams.version", maxVersionLevel: 0, upgradeType: SAFE_DOWNGRADE };
  await client.request(UpdateFeatures, 2, { featureUpdates: [update] });
  await waitUntil(
    async () => (await describe(client, "g")).errorCode === ErrorCode.UNSUPPORTED_VERSION,
  );
  assertEquals((await join(client, "g")).errorCode, ErrorCode.UNSUPPORTED_VERSION);
});

Deno.test("streams groups: a changelog inherits the encryption of its source", async () => {
  const keys = { "takhin.encryption.keys": `a=${new Uint8Array(32).toBase64()}` };
  await using node = await TestBroker.start({ ...CONFIG, ...keys });
  const client = await node.connect();
  await prepare(client, { "takhin.encryption": "true" });
  await join(client, "g");
  const { log } = await waitFor(() => node.broker["services"].replicas.find("g-log", 0));
  assertEquals(log.config.encrypted, true);
});

Deno.test("streams groups: topology descriptions are not requested, accepted or stored", async () => {
  await using node = await TestBroker.start(CONFIG);
  const client = await node.connect();
  await prepare(client);
  const fields = { groupId: "g", ...joinFields("m", topologyOf({ sourceTopics: ["in"] })) };
  const joined = await client.request(StreamsGroupHeartbeat, 1, fields);
  assertEquals(
    [joined.topologyDescriptionRequired, joined.taskOffsetIntervalMs, joined.acceptableRecoveryLag],
    [false, 60_000, 10_000],
  );
  const update = await client.request(StreamsGroupTopologyDescriptionUpdate, 0, { groupId: "g" });
  assertEquals(update.errorCode, ErrorCode.UNSUPPORTED_VERSION);
  const { groups } = await client.request(StreamsGroupDescribe, 1, {
    groupIds: ["g", "unknown"],
    includeTopologyDescription: true,
  });
  assertEquals(
    groups.map((group) => [group.topologyDescriptionStatus, group.assignorName]),
    [[1, "sticky"], [0, null]],
  );
});
