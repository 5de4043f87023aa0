import { Kafka, logLevel } from "kafkajs";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { createTopic } from "../../../../tests/support/test_broker.ts";
import { ConsoleNode } from "../testing/console_node.ts";

Deno.test("overview: reports the cluster's nodes, disks and totals", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders", { partitions: 3 });
  const { body } = await api.request("GET", "/cluster");
  const { topics, partitions, groups, problems, nodes: [node] } = body;
  assertEquals([topics, partitions, groups, problems], [1, 3, 0, []]);
  assertEquals([node.state, node.partitionsLed, node.isActiveController], ["serving", 3, true]);
  assertEquals(node.disks.map((disk: { path: string }) => disk.path), [api.node.directory]);
  const history = await api.request("GET", "/history");
  assertEquals([history.status, Array.isArray(history.body.samples)], [200, true]);
});

Deno.test("overview: connected clients can be listed and filtered", async () => {
  await using api = await ConsoleNode.start();
  for (const name of ["loader", "reader"]) {
    await createTopic(await api.node.connect(name), `of.${name}`);
  }
  const { items } = (await api.request("GET", "/clients?q=LOAD")).body;
  assertEquals(items.map((client: { clientId: string }) => client.clientId), ["loader"]);
});

Deno.test("overview: an open transaction is listed and can be aborted", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders");
  const brokers = [`127.0.0.1:${api.node.port}`];
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 5 } });
  const producer = kafka.producer({
    transactionalId: "importer",
    idempotent: true,
    maxInFlightRequests: 1,
  });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: "orders", messages: [{ value: "a" }] });

  const { items: [open] } = (await api.request("GET", "/transactions")).body;
  assertEquals([open.transactionalId, open.state], ["importer", "Ongoing"]);
  assertEquals(open.topics, [{ topic: "orders", partitions: [0] }]);
  const planned = await api.request("DELETE", "/transactions/importer?dryRun=true");
  assertEquals([planned.status, planned.body.transaction.state], [200, "Ongoing"]);
  assertEquals((await api.request("DELETE", "/transactions/importer")).status, 200);
  const { items: [ended] } = (await api.request("GET", "/transactions")).body;
  assertEquals(ended.state === "Ongoing", false);
  assertEquals((await api.request("DELETE", "/transactions/importer")).status, 409);
  assertEquals((await api.request("DELETE", "/transactions/nobody")).status, 404);
  await producer.disconnect();
});
