import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { type Ask, ProxyNode } from "../testing/proxy_node.ts";

const RIGHTS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "takhin.http.auth": "none",
};

/** Asks below the cluster, and tells the status and what the answer is about. */
function asking(proxy: ProxyNode) {
  return async (method: string, path: string, body?: unknown) => {
    const ask: Ask = body === undefined ? {} : { body };
    const answer = await proxy.ask(method, proxy.cluster + path, ask);
    return [answer.status, answer.body] as const;
  };
}

Deno.test("topics are made, grown, configured and deleted", async () => {
  await using proxy = await ProxyNode.start();
  const ask = asking(proxy);
  const [made, topic] = await ask("POST", "/topics", {
    topic_name: "t",
    replicas_assignments: { "0": [1], "1": [1] },
    configs: [{ name: "cleanup.policy", value: "compact" }],
  });
  assertEquals([made, topic.partitions_count, topic.replication_factor], [201, 2, 1]);
  assertEquals((await ask("GET", "/topics/t"))[1].metadata, topic.metadata);
  assertEquals((await ask("PATCH", "/topics/t", { partitions_count: 3 }))[1].partitions_count, 3);
  const [, { data }] = await ask("GET", "/topics/t/partitions");
  assertEquals(data.map((each: { partition_id: number }) => each.partition_id), [0, 1, 2]);

  const config = async (name: string) => {
    const [, { value, source, is_default }] = await ask("GET", `/topics/t/configs/${name}`);
    return [value, source, is_default];
  };
  assertEquals(await config("cleanup.policy"), ["compact", "DYNAMIC_TOPIC_CONFIG", false]);
  const changes = [
    { name: "retention.ms", value: "5000" },
    { name: "cleanup.policy", operation: "DELETE" },
  ];
  const dryRun = { data: changes, validate_only: true };
  assertEquals((await ask("POST", "/topics/t/configs:alter", dryRun))[0], 204);
  assertEquals((await config("cleanup.policy"))[0], "compact");
  assertEquals((await ask("POST", "/topics/t/configs:alter", { data: changes }))[0], 204);
  assertEquals(await config("cleanup.policy"), ["delete", "DEFAULT_CONFIG", true]);
  assertEquals((await config("retention.ms"))[0], "5000");
  assertEquals((await ask("DELETE", "/topics/t/configs/retention.ms"))[0], 204);
  assertEquals((await config("retention.ms"))[2], true);

  assertEquals((await ask("DELETE", "/topics/t"))[0], 204);
  assertEquals((await ask("GET", "/topics/t"))[1].error_code, 40403);
});

Deno.test("what cannot be done is said with its code", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const ask = asking(proxy);
  const refused = async (...request: Parameters<typeof ask>) => {
    const [status, { error_code }] = await ask(...request);
    return [status, error_code];
  };
  assertEquals(await refused("POST", "/topics", { topic_name: "t" }), [400, 40002]);
  assertEquals(await refused("POST", "/topics", { topic_name: "a b" }), [422, 42206]);
  assertEquals(await refused("POST", "/topics", {}), [400, 400]);
  assertEquals(await refused("PATCH", "/topics/t", { partitions_count: 1 }), [400, 40002]);
  assertEquals(await refused("GET", "/topics/t/partitions/1"), [404, 404]);
  const wrong = { value: "soon" };
  assertEquals(await refused("PUT", "/topics/t/configs/retention.ms", wrong), [400, 40002]);
  assertEquals(await refused("PUT", "/topics/t/configs/none", wrong), [404, 404]);
  assertEquals(await refused("GET", "/brokers/9"), [404, 404]);
  assertEquals(await refused("GET", "/consumer-groups/none"), [404, 404]);
  assertEquals(await refused("PUT", "/topics"), [405, 405]);
  const [status] = await asking(proxy)("GET", "x/topics");
  assertEquals(status, 404);
});

Deno.test("brokers, their configs and their replicas are shown", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t", 2);
  const ask = asking(proxy);
  const [, { data: brokers }] = await ask("GET", "/brokers");
  assertEquals(brokers.map((each: { broker_id: number }) => each.broker_id), [1]);
  const [, { data: replicas }] = await ask("GET", "/brokers/1/partition-replicas");
  assertEquals(replicas.length, 2);
  const path = "/brokers/1/configs/log.retention.ms";
  assertEquals((await ask("PUT", "/broker-configs/log.retention.ms", { value: "7000" }))[0], 204);
  assertEquals((await ask("GET", path))[1].source, "DYNAMIC_DEFAULT_BROKER_CONFIG");
  assertEquals((await ask("PUT", path, { value: "8000" }))[0], 204);
  const [, { value, synonyms }] = await ask("GET", path);
  assertEquals([value, synonyms[1].value], ["8000", "7000"]);
});

Deno.test("access rules are made, found and deleted", async () => {
  await using proxy = await ProxyNode.start(RIGHTS);
  const ask = asking(proxy);
  const rule = {
    resource_type: "TOPIC",
    resource_name: "t",
    pattern_type: "LITERAL",
    principal: "User:alice",
    host: "*",
    operation: "READ",
    permission: "ALLOW",
  };
  assertEquals((await ask("POST", "/acls", rule))[0], 201);
  assertEquals((await ask("POST", "/acls", { ...rule, pattern_type: "ANY" }))[0], 400);
  const [, { data }] = await ask("GET", "/acls?principal=User:alice");
  assertEquals(data.length, 1);
  for (const [name, value] of Object.entries(rule)) assertEquals(data[0][name], value);
  assertEquals((await ask("DELETE", "/acls"))[0], 400);
  const filter = "/acls?resource_type=TOPIC&pattern_type=LITERAL&operation=READ&permission=ALLOW";
  assertEquals((await ask("DELETE", filter))[1].data.length, 1);
  assertEquals((await ask("GET", "/acls"))[1].data, []);
  const [status, body] = await ask("POST", "/topics", { topic_name: "t" });
  assert(status === 201 && body.topic_name === "t");
});
