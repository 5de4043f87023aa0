/** Takhin's own readers wait for remote records, and never take an empty fetch response for the end. */
import { lines, run } from "../../../cli/testing/run.ts";
import { fetchFromEitherTier } from "../../../client/consumer/remote_fetch.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { valuesIn } from "../../support/wire_records.ts";
import { FIRST_TIME_MS, REMOTE_RECORDS, TieredNode, TOPIC, VALUES } from "./fixture.ts";

const valuesOf = (page: { items: { value: { data: string } }[] }) =>
  page.items.map(({ value }) => value.data);

Deno.test("tiered topic: every reader returns both tiers from a slow store", async (t) => {
  await using node = await TieredNode.start();
  const get = async (path: string) => (await node.api.request("GET", path)).body;
  const step = (name: string, read: () => Promise<void>) =>
    t.step(name, async () => {
      await node.restartWithSlowReads();
      await read();
    });
  for (const order of ["oldest", "newest"]) {
    const expected = order === "oldest" ? VALUES : VALUES.toReversed();
    await step(`search, ${order} first`, async () => {
      const request = { text: "order", order };
      const { body } = await node.api.request("POST", `/topics/${TOPIC}/searches`, request);
      const search = await waitFor(async () => {
        const current = await get(`/searches/${body.id}`);
        if (current.state !== "waiting" && current.state !== "running") return current;
      }, "the end of the search");
      assertEquals([search.state, valuesOf(search)], ["done", expected]);
    });
  }
  await step("pages", async () => {
    assertEquals(valuesOf(await get(`/topics/${TOPIC}/records?from=oldest`)), VALUES);
    await node.restartWithSlowReads();
    assertEquals(valuesOf(await get(`/topics/${TOPIC}/records`)), VALUES.toReversed());
  });
  await step("one record", async () => {
    assertEquals((await get(`/topics/${TOPIC}/records/0/3`)).value.data, VALUES[3]);
  });
  await step("export", async () => {
    const { body } = await node.api.request("POST", `/topics/${TOPIC}/export`, { order: "offset" });
    assertEquals(body.match(/order \d+/g), VALUES);
  });
  const consume = (...args: string[]) =>
    run("consume", TOPIC, "--bootstrap-server", `127.0.0.1:${node.api.node.port}`, ...args);
  await step("consume from a timestamp", async () => {
    const { out, err } = await consume("--time", `${FIRST_TIME_MS + 7}`);
    assertEquals([lines(out), err.replace(/^--time: using .*\n/, "")], [VALUES.slice(7), ""]);
  });
  await step("consume --follow", async () => {
    const { out, err } = await consume("--follow", "--max", `${VALUES.length}`);
    assertEquals([lines(out), err], [VALUES, ""]);
  });
});

Deno.test("tiered topic: a remote read fails at its deadline while the store is down", async () => {
  await using node = await TieredNode.start();
  node.store.isDown = true;
  using client = node.api.client();
  const fetchAt = (offset: number) =>
    fetchFromEitherTier(client, { topic: TOPIC, partition: 0, offset }, {
      maxWaitMs: 0,
      remoteWaitMs: 0,
    });
  await assertRejects(() => fetchAt(0), KafkaError, "offset 0 of orders-0 is in the object store");
  assertEquals(valuesIn((await fetchAt(REMOTE_RECORDS)).bytes), VALUES.slice(REMOTE_RECORDS));
  assertEquals((await fetchAt(VALUES.length)).bytes.length, 0);
});
