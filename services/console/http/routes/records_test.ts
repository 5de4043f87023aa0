import { createTopic } from "../../../../tests/support/test_broker.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { ConsoleNode } from "../testing/console_node.ts";

interface ListedRecord {
  readonly partition: number;
  readonly offset: string;
  readonly value: { readonly data: string } | null;
}

const text = (data: string) => ({ encoding: "text", data });

Deno.test("records: produced records are read back unchanged, with exact numbers", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders", { partitions: 2 });
  const path = "/topics/orders/records";
  const json = '{"id":9007199254740993,"price":1.10}';
  const records = [
    {
      key: text("c-17"),
      value: { encoding: "json", data: json },
      headers: [{ name: "a", value: text("1") }, { name: "a", value: null }],
      partition: 1,
      timestamp: 1700000000000,
    },
    { key: text("c-17"), value: null, partition: 1 },
    { value: { encoding: "hex", data: "00ff" }, partition: 0 },
  ];
  const produced = await api.request("POST", path, { records }, "write");
  assertEquals([produced.status, produced.body.records], [201, [
    { partition: 1, offset: "0" },
    { partition: 1, offset: "1" },
    { partition: 0, offset: "0" },
  ]]);

  const { items: [first, tombstone] } =
    (await api.request("GET", `${path}?partition=1&from=oldest`)).body;
  assertEquals([first.key.data, first.value.encoding, first.value.data], ["c-17", "json", json]);
  assertEquals(first.timestamp, "1700000000000");
  assertEquals(
    first.headers.map(({ name, value }: { name: string; value: unknown }) => [
      name,
      value === null,
    ]),
    [["a", false], ["a", true]],
  );
  assertEquals([tombstone.offset, tombstone.value], ["1", null]);

  const single = await api.request("GET", `${path}/0/0?valueAs=base64`, undefined, "read");
  assertEquals([single.body.value.data, single.body.value.size], ["AP8=", 2]);
  const missing = await api.request("GET", `${path}/0/7`);
  assertEquals([missing.status, missing.body.error.name], [404, "OFFSET_OUT_OF_RANGE"]);

  const invalid = { records: [{ value: { encoding: "hex", data: "0" } }] };
  const rejected = await api.request("POST", path, invalid);
  assertEquals([rejected.status, rejected.body.error.field], [409, "records.0.value"]);
  assertEquals((await api.request("POST", path, { records }, "read")).status, 403);
  assertEquals((await api.request("GET", path, undefined, "view")).status, 403);
});

Deno.test("records: pagination works in both directions and from a timestamp or offset", async () => {
  await using api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders", { partitions: 3 });
  const path = "/topics/orders/records";
  const records = Array.from({ length: 100 }, (_, i) => ({
    value: text(`${i}`),
    partition: i % 3,
    timestamp: 1700000000000 + i * 1000,
  }));
  await api.request("POST", path, { records });

  const all = async (query: string) => {
    const found: string[] = [];
    let after = "";
    for (;;) {
      const { items, next, isAtEnd } =
        (await api.request("GET", `${path}?limit=30${query}${after}`)).body;
      found.push(...items.map(({ value }: ListedRecord) => value!.data));
      if (next === null || isAtEnd) return found;
      after = `&after=${next}`;
    }
  };
  const expected = records.map(({ value }) => value.data);
  assertEquals(await all("&from=oldest"), expected);
  assertEquals(await all(""), expected.toReversed());
  assertEquals(await all(`&time=${1700000000000 + 90_000}`), expected.slice(90));
  assertEquals(await all("&partition=1&offset=30"), ["91", "94", "97"]);
  const newest = (await api.request("GET", `${path}?limit=2`)).body;
  assertEquals(newest.items.map(({ partition, offset }: ListedRecord) => [partition, offset]), [
    [0, "33"],
    [2, "32"],
  ]);
});
