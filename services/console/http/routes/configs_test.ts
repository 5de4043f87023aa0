import { createTopic } from "../../../../tests/support/test_broker.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { ConsoleNode } from "../testing/console_node.ts";

Deno.test("configs: a change can be previewed, applied, described and searched", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders");
  const path = "/configs/broker/default";
  const patch = { configs: { "log.retention.ms": "5000" } };
  const expected = [
    { name: "log.retention.ms", before: null, after: "5000", sourceAfter: "all-brokers" },
  ];
  assertEquals((await api.request("PATCH", `${path}?dryRun=true`, patch)).body.changes, expected);
  const find = (configs: { name: string }[]) =>
    configs.find(({ name }) => name === "log.retention.ms") as Record<string, unknown> | undefined;
  assertEquals(find((await api.request("GET", path)).body.configs), undefined);
  assertEquals((await api.request("PATCH", path, patch)).body.changes, expected);
  const config = find((await api.request("GET", path)).body.configs)!;
  assertEquals([config.value, config.isSet], ["5000", true]);

  const brokerConfig = find((await api.request("GET", "/configs/broker/1")).body.configs)!;
  assertEquals([brokerConfig.value, brokerConfig.source, brokerConfig.isSet], [
    "5000",
    "all-brokers",
    false,
  ]);

  await api.request("PATCH", "/configs/topic/orders", { configs: { "cleanup.policy": "compact" } });
  const { items } = (await api.request("GET", "/configs?q=cleanup.policy&set=true")).body;
  assertEquals(items.map(({ entity, value }: { [name: string]: string }) => [entity, value]), [
    ["orders", "compact"],
  ]);

  const invalid = await api.request("PATCH", "/configs/topic/orders", {
    configs: { "no.such": "1" },
  });
  assertEquals([invalid.status, invalid.body.error.name], [409, "INVALID_CONFIG"]);
  const missing = await api.request("GET", "/configs/broker/77");
  assertEquals([missing.status, missing.body.error.name], [404, "BROKER_ID_NOT_REGISTERED"]);
  assertEquals((await api.request("PATCH", path, patch, "write")).status, 403);
});

Deno.test("configs: ignored configs are marked, and unset cluster defaults can be listed", async () => {
  await using api = await ConsoleNode.start();
  await api.request("PATCH", "/configs/broker/1", { configs: { "log.retention.bytes": "5" } });
  const { configs } = (await api.request("GET", "/configs/broker/default?unset=true")).body;
  const find = (key: string) => configs.find(({ name }: { name: string }) => name === key);
  assertEquals([find("log.retention.bytes").value, find("log.retention.bytes").isSet], [
    "-1",
    false,
  ]);
  assertEquals(find("log.retention.ms").inherited.name, "log.retention.hours");
  assertEquals(find("log.dirs"), undefined);
  assertEquals(find("log.cleanup.policy").ignoredReason, null);
  assertEquals(find("background.threads").ignoredReason, "Takhin has no such thread pool to size.");

  const topic = { name: "orders", configs: { "compression.lz4.level": "3" } };
  const { warnings } = (await api.request("POST", "/topics?dryRun=true", topic)).body;
  assertEquals(warnings.map(({ code }: { code: string }) => code), ["ignoredConfig"]);
});

Deno.test("configs: a search omits denied topics, and attributes each override to its topic", async () => {
  await using api = await ConsoleNode.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "takhin.http.auth": "none",
  });
  for (const [name, value] of [["a", "1000"], ["b", "2000"], ["c", "3000"]]) {
    await api.request("POST", "/topics", { name, configs: { "retention.ms": value } });
  }
  const acl = {
    resourceType: "topic",
    resourceName: "b",
    patternType: "literal",
    principal: "User:*",
    host: "*",
    operation: "all",
    permission: "deny",
  };
  assertEquals((await api.request("POST", "/acls", { create: [acl] })).status, 200);
  const { items } = (await api.request("GET", "/configs?q=retention.ms&kind=topic")).body;
  const found = items.map(({ entity, value }: Record<string, string>) => [entity, value]);
  assertEquals(found, [["a", "1000"], ["c", "3000"]]);
});

Deno.test("configs: a logger is an override only if its level differs from the inherited one", async () => {
  await using api = await ConsoleNode.start({ "takhin.log.level": "warn" });
  const search = async (query: string): Promise<string[]> =>
    (await api.request("GET", `/configs?kind=broker-logger&${query}`)).body.items
      .map(({ name }: { name: string }) => name);
  const overridesAfter = async (configs: Record<string, string | null>): Promise<string[]> => {
    assertEquals((await api.request("PATCH", "/configs/broker-logger/1", { configs })).status, 200);
    return await search("set=true");
  };
  assertEquals(await overridesAfter({ root: "WARN" }), []);
  assertEquals(await search("q=cleaner"), ["cleaner"]);
  assertEquals(await overridesAfter({ cleaner: "DEBUG" }), ["cleaner"]);
  assertEquals(await overridesAfter({ cleaner: null, root: "INFO" }), ["root"]);
});

Deno.test("configs: rejects a dead-letter topic name that the broker would not write to", async () => {
  await using api = await ConsoleNode.start({
    "errors.deadletterqueue.topic.name.prefix": "dead-",
  });
  const statuses = [];
  for (const name of ["dlq.jobs", "dead-a b", "dead-jobs", "", null]) {
    const configs = { "errors.deadletterqueue.topic.name": name };
    statuses.push((await api.request("PATCH", "/configs/group/workers", { configs })).status);
  }
  assertEquals(statuses, [409, 409, 200, 200, 200]);
});
