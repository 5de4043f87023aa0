import { createTopic } from "../../../../tests/support/test_broker.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import { commitOffsets } from "../../../../client/admin/group_offsets.ts";
import { Producer } from "../../../../client/producer/producer.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { ConsoleNode } from "../testing/console_node.ts";

const MINUTE = 60_000;

/** Produces ten records, one minute apart, to each of two partitions. */
async function fill(client: ClusterClient, topic: string, startMs: number): Promise<void> {
  const producer = new Producer(client, { topic });
  await producer.start();
  for (let i = 0; i < 10; i++) {
    const record = { value: new Uint8Array(10), timestamp: startMs + i * MINUTE };
    for (const partition of [0, 1]) await producer.send(record, partition);
    await producer.flush();
  }
}

Deno.test("groups: lag is reported in records and in time", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders", { partitions: 2 });
  using client = api.client();
  await fill(client, "orders", Date.now() - 10 * MINUTE);
  await commitOffsets(client, "billing", [{ topic: "orders", partition: 0, offset: 7 }]);
  await commitOffsets(client, "mail", [{ topic: "orders", partition: 0, offset: 10 }]);

  const { items, total } = (await api.request("GET", "/groups?sort=lagSeconds")).body;
  assertEquals(total, 2);
  const [billing, mail] = items;
  assertEquals([billing.groupId, billing.lag, billing.state, billing.members], [
    "billing",
    3,
    "Empty",
    0,
  ]);
  assertEquals(Math.floor(billing.lagSeconds / 60), 3);
  assertEquals([mail.lag, mail.lagSeconds], [0, 0]);
  assertEquals((await api.request("GET", "/topics/orders/groups?q=bill")).body.total, 1);

  const details = (await api.request("GET", "/groups/billing")).body;
  assertEquals(details.problems[0].code, "noMembers");
  const [{ partition, committed, end, lag }] = details.partitions;
  assertEquals([partition, committed, end, lag], [0, "7", "10", 3]);
  const { samples } = (await api.request("GET", "/groups/billing/history")).body;
  assertEquals(samples.map((sample: { lag: number }) => sample.lag), [3]);
  for (const path of ["/groups/none", "/groups/none/history"]) {
    const missing = await api.request("GET", path);
    assertEquals([missing.status, missing.body.error.name], [404, "GROUP_ID_NOT_FOUND"]);
  }
});

Deno.test("groups: an offset reset commits the offsets that its dry run reported", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders", { partitions: 2 });
  using client = api.client();
  const startMs = Date.now() - 10 * MINUTE;
  await fill(client, "orders", startMs);
  const path = "/groups/billing/offsets";
  const set = async (targets: unknown[]) => {
    const plan = await api.request("POST", `${path}?dryRun=true`, { targets });
    const done = await api.request("POST", path, { targets }, "write");
    assertEquals(done.body, { ...plan.body, ...(done.status === 200 ? { dryRun: false } : {}) });
    return done;
  };
  const afterOf = async (...targets: unknown[]) =>
    (await set(targets)).body.partitions.map(({ after }: { after: string }) => after);

  assertEquals(await afterOf({ to: "latest", topic: "orders" }), ["10", "10"]);
  assertEquals(await afterOf({ to: "earliest", topic: "orders", partitions: [1] }), ["0"]);
  assertEquals(await afterOf({ to: "shift", by: "-3" }), ["7", "0"]);
  assertEquals(await afterOf({ to: "time", timestamp: startMs + 4 * MINUTE }), ["4", "4"]);
  assertEquals((await set([{ to: "time", timestamp: Math.floor(startMs / 1000) }])).status, 400);
  const one = { to: "offset", topic: "orders", partitions: [0], offset: "2", ifCommitted: "4" };
  assertEquals(await afterOf(one), ["2"]);
  const moved = await set([one]);
  assertEquals([moved.status, moved.body.error.name], [409, "INVALID_REQUEST"]);
  assertEquals((await api.request("POST", path, { targets: [one] }, "read")).status, 403);

  const deleted = await api.request("DELETE", `${path}?topic=orders&partition=1`);
  assertEquals(deleted.body.partitions, [{ topic: "orders", partition: 1, committed: "4" }]);
  assertEquals(
    (await api.request("DELETE", "/groups/billing?dryRun=true")).body.partitions.length,
    1,
  );
  assertEquals((await api.request("DELETE", "/groups/billing")).status, 200);
  assertEquals((await api.request("GET", "/groups/billing")).status, 404);
});
