import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { ProxyNode, type RequestOptions } from "../testing/proxy_node.ts";

const AUTHORIZER_CONFIGS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "takhin.http.auth": "none",
};

/**
 * Returns a function that sends a request under the cluster's path and returns the status and the
 * body.
 */
function senderFor(proxy: ProxyNode) {
  return async (method: string, path: string, body?: unknown) => {
    const options: RequestOptions = body === undefined ? {} : { body };
    const response = await proxy.request(method, proxy.cluster + path, options);
    return [response.status, response.body] as const;
  };
}

Deno.test("proxy v3: topics can be created, expanded, configured and deleted", async () => {
  await using proxy = await ProxyNode.start();
  const request = senderFor(proxy);
  const [createStatus, topic] = await request("POST", "/topics", {
    topic_name: "t",
    replicas_assignments: { "0": [1], "1": [1] },
    configs: [{ name: "cleanup.policy", value: "compact" }],
  });
  assertEquals([createStatus, topic.partitions_count, topic.replication_factor], [201, 2, 1]);
  assertEquals((await request("GET", "/topics/t"))[1].metadata, topic.metadata);
  assertEquals(
    (await request("PATCH", "/topics/t", { partitions_count: 3 }))[1].partitions_count,
    3,
  );
  const [, { data }] = await request("GET", "/topics/t/partitions");
  assertEquals(data.map((each: { partition_id: number }) => each.partition_id), [0, 1, 2]);

  const config = async (name: string) => {
    const [, { value, source, is_default }] = await request("GET", `/topics/t/configs/${name}`);
    return [value, source, is_default];
  };
  assertEquals(await config("cleanup.policy"), ["compact", "DYNAMIC_TOPIC_CONFIG", false]);
  const changes = [
    { name: "retention.ms", value: "5000" },
    { name: "cleanup.policy", operation: "DELETE" },
  ];
  const dryRun = { data: changes, validate_only: true };
  assertEquals((await request("POST", "/topics/t/configs:alter", dryRun))[0], 204);
  assertEquals((await config("cleanup.policy"))[0], "compact");
  assertEquals((await request("POST", "/topics/t/configs:alter", { data: changes }))[0], 204);
  assertEquals(await config("cleanup.policy"), ["delete", "DEFAULT_CONFIG", true]);
  assertEquals((await config("retention.ms"))[0], "5000");
  assertEquals((await request("DELETE", "/topics/t/configs/retention.ms"))[0], 204);
  assertEquals((await config("retention.ms"))[2], true);

  assertEquals((await request("DELETE", "/topics/t"))[0], 204);
  assertEquals((await request("GET", "/topics/t"))[1].error_code, 40403);
});

Deno.test("proxy v3: invalid requests are rejected with Confluent's error codes", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const request = senderFor(proxy);
  const errorOf = async (...args: Parameters<typeof request>) => {
    const [status, { error_code }] = await request(...args);
    return [status, error_code];
  };
  assertEquals(await errorOf("POST", "/topics", { topic_name: "t" }), [400, 40002]);
  assertEquals(await errorOf("POST", "/topics", { topic_name: "a b" }), [422, 42206]);
  assertEquals(await errorOf("POST", "/topics", {}), [400, 400]);
  assertEquals(await errorOf("PATCH", "/topics/t", { partitions_count: 1 }), [400, 40002]);
  assertEquals(await errorOf("GET", "/topics/t/partitions/1"), [404, 404]);
  const invalid = { value: "soon" };
  assertEquals(await errorOf("PUT", "/topics/t/configs/retention.ms", invalid), [400, 40002]);
  assertEquals(await errorOf("PUT", "/topics/t/configs/none", invalid), [404, 404]);
  assertEquals(await errorOf("GET", "/brokers/9"), [404, 404]);
  assertEquals(await errorOf("GET", "/consumer-groups/none"), [404, 404]);
  assertEquals(await errorOf("PUT", "/topics"), [405, 405]);
  const [status] = await senderFor(proxy)("GET", "x/topics");
  assertEquals(status, 404);
});

Deno.test("proxy v3: lists brokers with their configs and replicas", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t", 2);
  const request = senderFor(proxy);
  const [, { data: brokers }] = await request("GET", "/brokers");
  assertEquals(brokers.map((each: { broker_id: number }) => each.broker_id), [1]);
  const [, { data: replicas }] = await request("GET", "/brokers/1/partition-replicas");
  assertEquals(replicas.length, 2);
  const path = "/brokers/1/configs/log.retention.ms";
  assertEquals(
    (await request("PUT", "/broker-configs/log.retention.ms", { value: "7000" }))[0],
    204,
  );
  assertEquals((await request("GET", path))[1].source, "DYNAMIC_DEFAULT_BROKER_CONFIG");
  assertEquals((await request("PUT", path, { value: "8000" }))[0], 204);
  const [, { value, synonyms }] = await request("GET", path);
  assertEquals([value, synonyms[1].value], ["8000", "7000"]);
});

Deno.test("proxy v3: ACLs can be created, searched and deleted", async () => {
  await using proxy = await ProxyNode.start(AUTHORIZER_CONFIGS);
  const request = senderFor(proxy);
  const acl = {
    resource_type: "TOPIC",
    resource_name: "t",
    pattern_type: "LITERAL",
    principal: "User:alice",
    host: "*",
    operation: "READ",
    permission: "ALLOW",
  };
  assertEquals((await request("POST", "/acls", acl))[0], 201);
  assertEquals((await request("POST", "/acls", { ...acl, pattern_type: "ANY" }))[0], 400);
  const [, { data }] = await request("GET", "/acls?principal=User:alice");
  assertEquals(data.length, 1);
  for (const [name, value] of Object.entries(acl)) assertEquals(data[0][name], value);
  assertEquals((await request("DELETE", "/acls"))[0], 400);
  const filter = "/acls?resource_type=TOPIC&pattern_type=LITERAL&operation=READ&permission=ALLOW";
  assertEquals((await request("DELETE", filter))[1].data.length, 1);
  assertEquals((await request("GET", "/acls"))[1].data, []);
  const [status, body] = await request("POST", "/topics", { topic_name: "t" });
  assert(status === 201 && body.topic_name === "t");
});
