import { COMMIT } from "../../../../lib/commit.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { VERSION } from "../../../../lib/version.ts";
import { createTopic } from "../../../../tests/support/test_broker.ts";
import type { Brokers, ClusterPartitions } from "../../api/brokers.ts";
import { ConsoleNode } from "../testing/console_node.ts";

Deno.test("brokers: the builds, the quorum and the partitions are listed, within the caller's ACLs", async () => {
  await using api = await ConsoleNode.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "takhin.http.auth": "none",
  });
  const client = await api.node.connect();
  await createTopic(client, "orders", { partitions: 11 });
  await createTopic(client, "secret");
  const { nodes: [node], quorum, hasController, builds }: Brokers =
    (await api.request("GET", "/brokers")).body;
  assertEquals([node.replicas, node.preferredLeaders, hasController], [12, 12, true]);
  assertEquals(builds, [{ nodeId: node.id, version: VERSION, commit: COMMIT }]);
  assertEquals(quorum!.members.map(({ id, role, lag }) => [id, role, lag]), [
    [node.id, "leader", 0],
  ]);

  const list = async (query: string): Promise<ClusterPartitions> =>
    (await api.request("GET", `/partitions?${query}`)).body;
  const second = await list(`limit=10&after=${(await list("limit=10")).next}`);
  assertEquals(second.items.map(({ topic, partition }) => `${topic}-${partition}`), [
    "orders-10",
    "secret-0",
  ]);
  const totals = ["state=healthy", "state=unavailable", `broker=${node.id}`, "broker=99"]
    .map(async (query) => (await list(query)).total);
  assertEquals(await Promise.all(totals), [12, 0, 12, 0]);

  const reserve = async (resourceType: string, resourceName: string) => {
    const acl = { patternType: "literal", host: "*", operation: "all", permission: "allow" };
    const create = [{ ...acl, resourceType, resourceName, principal: "User:other" }];
    assertEquals((await api.request("POST", "/acls", { create })).status, 200);
  };
  await reserve("topic", "secret");
  assertEquals((await list("")).total, 11);
  await reserve("cluster", "kafka-cluster");
  assertEquals((await api.request("GET", "/brokers")).status, 403);
});
