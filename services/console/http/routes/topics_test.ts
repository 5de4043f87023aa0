import { commitOffsets } from "../../../../client/admin/group_offsets.ts";
import { createTopic } from "../../../../tests/support/test_broker.ts";
import { Producer } from "../../../../client/producer/producer.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import type { Topic } from "../../api/topics.ts";
import { ConsoleNode } from "../testing/console_node.ts";

Deno.test("topics: the list is paginated and includes totals and the group with the highest lag", async () => {
  await using api = await ConsoleNode.start();
  const connection = await api.node.connect();
  for (const name of ["orders", "Orders.old", "payments"]) {
    await createTopic(connection, name, { partitions: 2 });
  }
  using client = api.client();
  const producer = new Producer(client, { topic: "orders" });
  await producer.start();
  for (let i = 0; i < 10; i++) {
    await producer.send({ value: new Uint8Array(10), timestamp: Date.now() - 60_000 }, i % 2);
  }
  await producer.flush();
  await commitOffsets(client, "billing", [{ topic: "orders", partition: 0, offset: 2 }]);
  await commitOffsets(client, "mail", [{ topic: "orders", partition: 0, offset: 5 }]);

  const first = (await api.request("GET", "/topics?limit=2")).body;
  assertEquals(first.items.map((topic: { name: string }) => topic.name), ["Orders.old", "orders"]);
  assertEquals(first.total, 3);
  const second = (await api.request("GET", `/topics?limit=2&after=${first.next}`)).body;
  assertEquals(second.items.map((topic: { name: string }) => topic.name), ["payments"]);
  assertEquals(second.next, null);

  const { items: [orders] } = (await api.request("GET", "/topics?q=orders&sort=records")).body;
  const { partitions, records, groups, slowestGroup } = orders;
  assertEquals([partitions, records, groups], [2, 10, 2]);
  assertEquals([slowestGroup.groupId, slowestGroup.lag], ["billing", 3]);
  assertEquals(slowestGroup.lagSeconds >= 60, true);
});

Deno.test("topics: create, update and delete take effect only without dryRun", async () => {
  await using api = await ConsoleNode.start();
  const topic = { name: "orders", partitions: 2, configs: { "retention.ms": "1000" } };
  const plan = await api.request("POST", "/topics?dryRun=true", topic);
  assertEquals([plan.status, plan.body.dryRun, plan.body.id], [201, true, null]);
  assertEquals((await api.request("GET", "/topics/orders")).status, 404);

  assertEquals((await api.request("POST", "/topics", topic)).body.partitions, 2);
  const again = await api.request("POST", "/topics", topic);
  assertEquals([again.status, again.body.error.name], [409, "TOPIC_ALREADY_EXISTS"]);
  const { partitionDetails, configs } = (await api.request("GET", "/topics/orders")).body;
  assertEquals(partitionDetails[1].leader, 1);
  const retention = configs.find(({ name }: { name: string }) => name === "retention.ms");
  assertEquals([retention.value, retention.source, retention.isSet], ["1000", "topic", true]);
  assertEquals(retention.inherited.value, "604800000");

  const patch = { partitions: 3, configs: { "retention.ms": null, "cleanup.policy": "compact" } };
  const changed = (await api.request("PATCH", "/topics/orders?dryRun=true", patch)).body;
  assertEquals(changed.partitions, { before: 2, after: 3 });
  assertEquals(changed.warnings[0].code, "keysMove");
  assertEquals(changed.configs, [
    { name: "retention.ms", before: "1000", after: "604800000", sourceAfter: "default" },
    { name: "cleanup.policy", before: "delete", after: "compact", sourceAfter: "topic" },
  ]);
  assertEquals((await api.request("GET", "/topics/orders")).body.partitions, 2);
  assertEquals((await api.request("PATCH", "/topics/orders", patch)).status, 200);
  assertEquals((await api.request("GET", "/topics/orders")).body.partitions, 3);

  const fewer = await api.request("PATCH", "/topics/orders", { partitions: 1 });
  assertEquals([fewer.status, fewer.body.error.name], [409, "INVALID_PARTITIONS"]);
  const compacted = await api.request("DELETE", "/topics/orders/records");
  assertEquals(compacted.body.error.name, "POLICY_VIOLATION");

  assertEquals((await api.request("DELETE", "/topics/orders?dryRun=true")).body.partitions, 3);
  assertEquals((await api.request("DELETE", "/topics/orders")).status, 200);
  assertEquals((await api.request("GET", "/topics/orders")).status, 404);
});

Deno.test("topics: the history omits changes to a deleted topic of the same name", async () => {
  await using api = await ConsoleNode.start();
  await api.request("POST", "/topics", { name: "orders", configs: { "retention.ms": "1" } });
  await api.request("DELETE", "/topics/orders");
  await api.request("POST", "/topics", { name: "orders", configs: { "retention.ms": "2" } });
  await api.request("POST", "/topics", { name: "payments", configs: { "retention.ms": "3" } });
  await api.request("PATCH", "/topics/orders", {
    partitions: 3,
    configs: { "retention.ms": null },
  });
  const { status, body: { since, items } } = await api.request("GET", "/topics/orders/history");
  assertEquals([status, since], [200, null]);
  assertEquals(
    items.map(({ what, name, value }: Record<string, string>) => [what, name, value]).sort(),
    [
      ["config", "retention.ms", null],
      ["config", "retention.ms", "2"],
      ["created", null, null],
      ["partitions", null, "3"],
    ],
  );
});

Deno.test("topics: records can be purged up to an offset or entirely", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders", { partitions: 2 });
  using client = api.client();
  const producer = new Producer(client, { topic: "orders" });
  await producer.start();
  const record = { value: new Uint8Array(10), timestamp: Date.now() };
  for (let i = 0; i < 10; i++) await producer.send(record, i % 2);
  await producer.flush();

  const { activeProducers } =
    (await api.request("DELETE", "/topics/orders?dryRun=true")).body.usedBy;
  assertEquals(activeProducers, 1);
  const producers = (await api.request("GET", "/topics/orders/producers")).body;
  assertEquals(producers.items.map((each: { partition: number }) => each.partition), [0, 1]);

  const some = await api.request("DELETE", "/topics/orders/records?partition=1&before=3");
  assertEquals(some.body.partitions, [{ partition: 1, before: "0", after: "3" }]);
  assertEquals((await api.request("GET", "/topics/orders")).body.records, 7);
  assertEquals((await api.request("DELETE", "/topics/orders/records?dryRun=true")).body.records, 7);
  assertEquals((await api.request("DELETE", "/topics/orders/records")).status, 200);
  assertEquals((await api.request("GET", "/topics/orders")).body.records, 0);
});

Deno.test("topics: only the admin role can change topics", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders");
  for (const role of ["view", "read", "write"] as const) {
    assertEquals((await api.request("GET", "/topics/orders", undefined, role)).status, 200);
    const changes: [string, string, unknown?][] = [
      ["POST", "/topics", { name: "new" }],
      ["PATCH", "/topics/orders", { partitions: 2 }],
      ["DELETE", "/topics/orders"],
      ["DELETE", "/topics/orders/records"],
    ];
    for (const [method, path, body] of changes) {
      const { status, body: { error } } = await api.request(method, path, body, role);
      assertEquals([status, error.name], [403, "CLUSTER_AUTHORIZATION_FAILED"]);
    }
  }
});

Deno.test("topics: unsetting the policy of an internal topic reports the policy that it keeps", async () => {
  await using api = await ConsoleNode.start();
  await api.request("POST", "/topics", { name: "_schemas" });
  const patch = { configs: { "cleanup.policy": null } };
  assertEquals((await api.request("PATCH", "/topics/_schemas", patch)).body.configs, []);
  const { configs } = (await api.request("GET", "/topics/_schemas")).body;
  const policy = configs.find(({ name }: { name: string }) => name === "cleanup.policy");
  assertEquals([policy.value, policy.inherited.value], ["compact", "compact"]);
});

Deno.test("topics: the list has the cleanup policy, and omits _schemas only on request", async () => {
  await using api = await ConsoleNode.start();
  await api.request("POST", "/topics", { name: "_schemas" });
  await api.request("POST", "/topics", { name: "orders" });
  await api.request("POST", "/topics", { name: "users", configs: { "cleanup.policy": "compact" } });
  const list = async (query: string) =>
    (await api.request("GET", `/topics?${query}`)).body.items
      .map(({ name, cleanupPolicy }: Topic) => `${name} ${cleanupPolicy}`);
  assertEquals(await list(""), ["_schemas compact", "orders delete", "users compact"]);
  assertEquals(await list("schemas=false"), ["orders delete", "users compact"]);
  const { topics, partitions, schemasPartitions } = (await api.request("GET", "/cluster")).body;
  assertEquals([topics, partitions, schemasPartitions], [3, 3, 1]);
  assertEquals(await list("schemas=false&internal=true&q=schemas"), ["_schemas compact"]);
  assertEquals(await list("health=under-replicated"), []);
  assertEquals(await list("health=offline"), []);
});
