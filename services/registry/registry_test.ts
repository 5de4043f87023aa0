import { describeTopics, TestBroker } from "../../tests/support/test_broker.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { errorName } from "../../protocol/errors.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { RegistryError } from "./core/errors.ts";
import type { Candidate } from "./core/parsing.ts";
import { Registration } from "./core/registering.ts";
import { type Registry, sharedRegistry } from "./registry.ts";

const schema = (name: string): Candidate => ({
  type: "AVRO",
  text: JSON.stringify({ type: "enum", name, symbols: ["A"] }),
  references: [],
  metadata: null,
  ruleSet: null,
});

const register = (registry: Registry, subject: string, name: string) =>
  registry.change(({ state, parser }) =>
    new Registration(state, parser).register(subject, schema(name), {
      normalize: false,
      force: true,
    })
  );

Deno.test("registry: concurrent registrations on three nodes get unique IDs and versions", async () => {
  await using cluster = await TestCluster.start(3);
  const registries = cluster.nodes.map(({ broker }) => sharedRegistry(broker!.serviceHost));
  const responses = await Promise.all(
    registries.flatMap((registry, node) =>
      Array.from({ length: 10 }, (_, i) => register(registry, "orders", `N${node}_${i}`))
    ),
  );
  const sorted = (numbers: readonly number[]) => numbers.toSorted((a, b) => a - b);
  const all = Array.from({ length: 30 }, (_, i) => i + 1);
  assertEquals(sorted(responses.map(({ id }) => id)), all);
  assertEquals(sorted(responses.map(({ version }) => version)), all);
  // Concurrent registrations of the same schema get the same ID.
  const same = await Promise.all(
    registries.map((registry) => register(registry, "orders", "Same")),
  );
  assertEquals(same.map(({ id }) => id), [31, 31, 31]);
  for (const registry of registries) {
    const listed = await registry.readLatest(({ state }) => state.sortedVersions("orders").length);
    assertEquals(listed, 31);
  }
  for (const registry of registries) registry.close();
});

Deno.test("registry: acknowledged registrations survive a crash", async () => {
  await using node = await TestBroker.start();
  const before = sharedRegistry(node.broker.serviceHost);
  const { id } = await register(before, "orders", "Order");
  before.close();
  await node.restart({ crash: true });
  const after = sharedRegistry(node.broker.serviceHost);
  assertEquals((await after.readLatest(({ state }) => state.byId(id)))?.subject, "orders");
  assertEquals((await register(after, "payments", "Order")).id, id);
  assertEquals((await register(after, "payments", "Payment")).id, id + 1);
  after.close();
});

Deno.test("registry: a read does not create the topic", async () => {
  await using node = await TestBroker.start();
  const registry = sharedRegistry(node.broker.serviceHost);
  assertEquals(await registry.read(({ state }) => state.subjects()), []);
  const [topic] = await describeTopics(await node.connect(), "_schemas");
  assertEquals(errorName(topic.errorCode), "UNKNOWN_TOPIC_OR_PARTITION");
  registry.close();
});

Deno.test("registry: the state is reset after the topic is deleted", async () => {
  await using node = await TestBroker.start({ "takhin.internal.topics.protect": "false" });
  const registry = sharedRegistry(node.broker.serviceHost);
  for (const name of ["A", "B", "C"]) await register(registry, "orders", name);
  using cluster = node.broker.serviceHost.internalClient("test");
  const response = await cluster.request(DeleteTopics, {
    topics: [{ name: "_schemas" }],
    timeoutMs: 10_000,
  });
  assertEquals(errorName(response.responses[0].errorCode), "NONE");
  assertEquals(await registry.readLatest(({ state }) => state.subjects()), []);
  assertEquals((await register(registry, "payments", "D")).id, 10_004);
  assertEquals(await registry.readLatest(({ state }) => state.subjects()), ["payments"]);
});

Deno.test("registry: a schema above the topic's batch limit is stored compressed, up to a limit", async () => {
  await using node = await TestBroker.start();
  const registerLarge = (bytes: number) => {
    const text = JSON.stringify({ type: "fixed", name: "A", size: 1, doc: "a".repeat(bytes) });
    return sharedRegistry(node.broker.serviceHost).change(({ state, parser }) =>
      new Registration(state, parser).register("a", { ...schema("A"), text }, { normalize: false })
    );
  };
  const { id } = await registerLarge(2_000_000);
  await assertRejects(() => registerLarge(4_200_000), RegistryError, "schema is too large");
  await node.restart();
  const stored = await sharedRegistry(node.broker.serviceHost).readLatest(({ state }) =>
    state.byId(id)
  );
  assertEquals(JSON.parse(stored!.text).doc.length, 2_000_000);
});

Deno.test("registry: it stops growing at its limit, and loads above it", async () => {
  const key = "takhin.registry.state.max.bytes";
  await using node = await TestBroker.start({ [key]: "2200" });
  const registry = () => sharedRegistry(node.broker.serviceHost);
  const { id } = await register(registry(), "a", "A");
  await register(registry(), "b", "B");
  await assertRejects(() => register(registry(), "c", "C"), RegistryError, key);
  const deletion = { kind: "SCHEMA", subject: "b", version: 1, value: null } as const;
  await registry().change(() => ({ changes: [deletion], response: null }));
  await register(registry(), "c", "C");
  await node.restart({ configs: { [key]: "1" } });
  assertEquals((await register(registry(), "a", "A")).id, id);
  await assertRejects(() => register(registry(), "d", "D"), RegistryError, key);
});
