import { AlterPartitionReassignments } from "../../../../protocol/messages/45_alter_partition_reassignments.ts";
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { waitUntil } from "../../../../lib/testing/wait.ts";
import { ApiVersions } from "../../../../protocol/messages/18_api_versions.ts";
import { BrokerRegistration } from "../../../../protocol/messages/62_broker_registration.ts";
import { WireClient } from "../../../../tests/support/wire_client.ts";
import type { Notice } from "../../api/common.ts";
import { type ApiResponse, ConsoleNode } from "../testing/console_node.ts";

async function failure(response: Promise<ApiResponse>): Promise<unknown[]> {
  const { status, body: { error } } = await response;
  return [status, error?.name, error?.field];
}

Deno.test("reassignment routes", async (t) => {
  await using api = await ConsoleNode.start();
  const post = (path: string, body: object) => api.request("POST", `/reassignments/${path}`, body);
  await api.request("POST", "/topics", { name: "a" });

  await t.step(
    "an impossible drain is explained by a dry run, and rejected otherwise",
    async () => {
      const { body: { impossible, planId } } = await post("drain?dryRun=true", { broker: 1 });
      assertEquals([impossible.code, impossible.values.topic, planId], [
        "tooFewBrokers",
        "a",
        null,
      ]);
      assertEquals(await failure(post("drain", { broker: 1, planId: "x" })), [
        409,
        "INVALID_REPLICATION_FACTOR",
        undefined,
      ]);
      assertEquals(await failure(post("drain", { broker: 7, planId: "x" })), [
        404,
        "BROKER_ID_NOT_REGISTERED",
        "broker",
      ]);
    },
  );

  await t.step("a plan runs only with the ID of its preview", async () => {
    for (const path of ["rebalance", "elect-leaders"]) {
      const { body: { planId } } = await post(`${path}?dryRun=true`, {});
      assertEquals(await failure(post(path, {})), [400, "INVALID_REQUEST", "planId"]);
      assertEquals(await failure(post(path, { planId: "old" })), [
        409,
        "INVALID_REQUEST",
        "planId",
      ]);
      const { status, body } = await post(path, { planId });
      assertEquals([status, body.dryRun, body.partitionsChanged], [200, false, 0]);
    }
  });

  await t.step("without a reassignment, there is nothing to cancel or to throttle", async () => {
    const none = [409, "NO_REASSIGNMENT_IN_PROGRESS", undefined];
    assertEquals((await api.request("GET", "/reassignments")).body.summary, null);
    assertEquals((await post("cancel", {})).body.canceled, 0);
    assertEquals(
      await failure(post("cancel", { partitions: [{ topic: "a", partition: 0 }] })),
      none,
    );
    assertEquals(
      await failure(api.request("PUT", "/reassignments/throttle", { throttleBytesPerSecond: 1e6 })),
      none,
    );
  });
});

Deno.test("replication throttles: leftovers are listed and removed", async () => {
  await using api = await ConsoleNode.start();
  const configs = { "leader.replication.throttled.replicas": "0:1" };
  await api.request("POST", "/topics", { name: "a", configs });
  await api.request("PATCH", "/configs/broker/1", {
    configs: { "follower.replication.throttled.rate": "5000" },
  });
  const list = async () => (await api.request("GET", "/replication-throttles")).body;
  await waitUntil(async () => (await list()).brokers.length > 0);
  await api.request("DELETE", "/replication-throttles?dryRun=true");
  assertEquals(await list(), {
    brokers: [{ broker: 1, leaderBytesPerSecond: null, followerBytesPerSecond: 5000 }],
    topics: [{ topic: "a", leaderReplicas: "0:1", followerReplicas: null }],
    missingBrokers: [],
    isLeftover: true,
  });
  await api.request("DELETE", "/replication-throttles");
  await waitUntil(async () => !(await list()).isLeftover);
});

const ANY_UUID = "BBBBBBBBBBBBBBBBBBBBBg";

/** Reassigns the topics to a broker that is registered but never starts, so that they cannot complete. */
async function startStuckReassignments({ node }: ConsoleNode, names: string[]): Promise<void> {
  const controllerPort = Number(node.broker.boundAddresses[1].split(":").at(-1));
  using client = await WireClient.connect(controllerPort);
  const { supportedFeatures } = await client.request(ApiVersions, 4, {
    clientSoftwareName: "test",
    clientSoftwareVersion: "1",
  });
  await client.request(BrokerRegistration, 4, {
    brokerId: 2,
    clusterId: node.broker.clusterId,
    incarnationId: ANY_UUID,
    logDirs: [ANY_UUID],
    rack: null,
    features: supportedFeatures.map(({ name, minVersion, maxVersion }) => (
      { name, minSupportedVersion: minVersion, maxSupportedVersion: maxVersion }
    )),
  });
  await client.request(AlterPartitionReassignments, 0, {
    topics: names.map((name) => ({ name, partitions: [{ partitionIndex: 0, replicas: [2] }] })),
  });
}

Deno.test("reassignments in progress, with ACLs", async (t) => {
  await using api = await ConsoleNode.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "takhin.http.auth": "none",
    "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
    "controller.listener.names": "CONTROLLER",
  });
  for (const name of ["orders", "secret"]) await api.request("POST", "/topics", { name });
  await startStuckReassignments(api, ["orders", "secret"]);
  const topicsOf = (partitions: { topic: string }[]) => partitions.map(({ topic }) => topic);
  const list = async () => (await api.request("GET", "/reassignments")).body;
  const acl = { patternType: "literal", host: "*", operation: "all", permission: "allow" };
  const throttle = (query = "") =>
    api.request("PUT", `/reassignments/throttle${query}`, { throttleBytesPerSecond: 1e6 });

  await t.step("setting the throttle leaves no failed request in the audit log", async () => {
    assertEquals((await throttle()).status, 200);
    const changes = api.node.logger.of("change").map(({ fields }) => fields);
    assert(changes.some(({ validateOnly }) => validateOnly));
    assertEquals(changes.flatMap(({ errors }) => errors ?? []), []);
  });

  await t.step(
    "a topic that the caller may not describe is neither listed nor canceled",
    async () => {
      assertEquals(topicsOf((await list()).items), ["orders", "secret"]);
      await api.request("POST", "/acls", {
        create: [{
          ...acl,
          resourceType: "topic",
          resourceName: "secret",
          principal: "User:other",
        }],
      });
      assertEquals(topicsOf((await list()).items), ["orders"]);
      const { body: { partitions, warnings } } = await api.request(
        "POST",
        "/reassignments/cancel",
        {},
      );
      assertEquals(topicsOf(partitions), ["orders"]);
      assertEquals(warnings.map(({ code }: Notice) => code), ["hiddenTopics"]);
      const { items, summary } = await list();
      assertEquals([items, summary.partitionsLeft], [[], 1]);
    },
  );

  await t.step("without AlterConfigs, even a dry run of the throttle is denied", async () => {
    const cluster = {
      ...acl,
      resourceType: "cluster",
      resourceName: "kafka-cluster",
      principal: "User:*",
    };
    const create = [cluster, { ...cluster, operation: "alter-configs", permission: "deny" }];
    assertEquals((await api.request("POST", "/acls", { create })).status, 200);
    assertEquals(await failure(throttle("?dryRun=true")), [
      403,
      "CLUSTER_AUTHORIZATION_FAILED",
      undefined,
    ]);
  });
});
