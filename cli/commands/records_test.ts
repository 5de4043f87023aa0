import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import {
  batchOf,
  fetchPartitions,
  produceBatch,
  readValues,
  RECORD_TIME_MS,
} from "../../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";
import { lines, run, type RunOptions, runWith } from "../testing/run.ts";

/** A node with a topic `t`, and runners for `produce` and `consume`. */
class Fixture implements AsyncDisposable {
  private constructor(
    readonly node: TestBroker,
    readonly client: WireClient,
    private readonly server: string,
  ) {}

  static async open(partitions = 1): Promise<Fixture> {
    const node = await TestBroker.start();
    const client = await node.connect();
    await createTopic(client, "t", { partitions });
    return new Fixture(node, client, `127.0.0.1:${node.port}`);
  }

  /** Produces the text through a temporary file. */
  async produce(text: string | Uint8Array, ...args: string[]) {
    const path = `${this.node.directory}.lines`;
    await Deno.writeFile(path, typeof text === "string" ? new TextEncoder().encode(text) : text);
    try {
      return await run("produce", "t", "-b", this.server, "--file", path, ...args);
    } finally {
      await Deno.remove(path);
    }
  }

  consume(...args: string[]) {
    return this.consumeWith({}, ...args);
  }

  consumeWith(options: RunOptions, ...args: string[]) {
    return runWith(options, "consume", "t", "-b", this.server, ...args);
  }

  /** Runs `consume`, asserts that it succeeds, and returns its output. */
  async consumed(...args: string[]): Promise<string> {
    const { code, out, err } = await this.consume(...args);
    assertEquals([code, err.replace(/^--[\w-]+: using .*\n/gm, "")], [0, ""]);
    return out;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}

const bytes = (text: string) => new TextEncoder().encode(text);

Deno.test("produce and consume: each line round-trips as one record", async () => {
  await using fixture = await Fixture.open();
  const produced = await fixture.produce("first\n\nthird with ünïcode\nlast without an end");
  assertEquals(produced, { code: 0, out: "", err: "4 records written to t.\n" });
  assertEquals(await fixture.consumed(), "first\n\nthird with ünïcode\nlast without an end\n");
  assertEquals((await fixture.produce("")).err, "0 records written to t.\n");
});

Deno.test("produce and consume: binary data round-trips unchanged", async () => {
  await using fixture = await Fixture.open();
  await fixture.produce(Uint8Array.of(0xff, 0x00, 0x0c, 0x0a, 0x80, 0x0a));
  const [{ records }] = await fetchPartitions(fixture.client, [{ topic: "t" }]);
  const chunks: Uint8Array[] = [];
  await fixture.consumeWith({ onOutput: (chunk) => chunks.push(chunk.slice()) });
  assertEquals(chunks.flatMap((chunk) => [...chunk]), [0xff, 0, 0x0c, 0x0a, 0x80, 0x0a]);
  assertEquals(new BatchView(records!).recordCount, 2);
});

Deno.test("produce and consume: keys come from --key or --key-separator", async () => {
  await using fixture = await Fixture.open();
  await fixture.produce("a\n", "--key", "k");
  await fixture.produce("k2::b::c\n::no key\n", "-K", "::");
  await fixture.produce("d\n");
  assertEquals(await fixture.consumed("-k"), "k\ta\nk2\tb::c\n\tno key\nnull\td\n");
  assertEquals(await fixture.consumed("-K", "|"), "k|a\nk2|b::c\n|no key\nnull|d\n");
  assertEquals(await fixture.consumed(), "a\nb::c\nno key\nd\n");
});

Deno.test("produce and consume: headers are printed first, with the key separator", async () => {
  await using fixture = await Fixture.open();
  await fixture.produce("a\n", "-H", "source=test", "-H", "trace=x=y", "-k", "key");
  assertEquals(await fixture.consumed("-H"), "source=test,trace=x=y\ta\n");
  assertEquals(await fixture.consumed("-H", "-k"), "source=test,trace=x=y\tkey\ta\n");
});

Deno.test("produce and consume: all record fields round-trip through JSON", async () => {
  await using fixture = await Fixture.open(2);
  const nowMs = Date.now();
  const records = [
    { key: "k", value: "v", headers: [{ name: "h", value: "1" }], timestamp: nowMs },
    { key: null, value: null, headers: [], timestamp: nowMs + 1 },
    { keyBase64: "/w==", value: "ü", headers: [], timestamp: nowMs + 2 },
  ].map((record) => ({ ...record, partition: 1 }));
  const text = records.map((record) => JSON.stringify(record)).join("\n");
  assertEquals((await fixture.produce(text, "--json")).code, 0);
  const read = lines(await fixture.consumed("--json")).map((line) => JSON.parse(line));
  assertEquals(read, records.map((record, offset) => ({ topic: "t", offset, ...record })));
});

Deno.test("produce: --partition writes all records to one partition", async () => {
  await using fixture = await Fixture.open(3);
  await fixture.produce("a\nb\n", "-p", "2", "-k", "key");
  assertEquals(await readValues(fixture.client, "t", 2), ["a", "b"]);
  const { code, err } = await fixture.produce("a\n", "-p", "3");
  assertEquals([code, lines(err).length], [2, 1]);
  assert(err.includes("t has partitions 0 to 2, not 3"), err);
});

Deno.test("produce: compresses with the requested codec", async () => {
  await using fixture = await Fixture.open();
  for (const [codec, id] of Object.entries(Compression)) {
    const { code } = await fixture.produce(`${codec}\n`, "-z", codec.toLowerCase());
    assertEquals(code, 0);
    const offset = id; // Each codec writes one record, in order of codec ID.
    const [{ records }] = await fetchPartitions(fixture.client, [{ topic: "t", offset }]);
    assertEquals(new BatchView(records!).compression, id);
  }
  assertEquals(lines(await fixture.consumed()), Object.keys(Compression));
});

Deno.test("produce: reports invalid lines and writes the others", async () => {
  await using fixture = await Fixture.open();
  const broken = await fixture.produce(
    '{"value":"a"}\n\n{"value":"b"}\n{value}\n{"vlaue":"x"}\n{"partition":9,"value":""}\n{"value":"c"}\n',
    "--json",
  );
  assertEquals([broken.code, broken.out], [1, ""]);
  const [json, field, partition, written] = lines(broken.err);
  assert(json.startsWith("takhin: line 4: The record is not valid JSON"), json);
  assert(/^takhin: line 5: .*"vlaue"/.test(field), field);
  assertEquals(partition, "takhin: line 6: t has partitions 0 to 0, not 9");
  assertEquals(written, "3 records written to t.");
  assertEquals(await readValues(fixture.client, "t"), ["a", "b", "c"]);
  const keyless = await fixture.produce("a:1\n\nb\nc:2\n", "-K", ":");
  assertEquals([keyless.code, lines(keyless.err)], [
    1,
    ['takhin: line 3: key separator ":" not found', "2 records written to t."],
  ]);
});

Deno.test("produce: stops after too many rejected lines", async () => {
  await using fixture = await Fixture.open();
  const { code, err } = await fixture.produce("a:1\n" + "b\n".repeat(1000), "-K", ":");
  assertEquals(code, 1);
  assertEquals(lines(err).length, 103);
  assert(err.includes("stopped after 100 rejected lines"), err);
  assertEquals(await readValues(fixture.client, "t"), ["1"]);
});

Deno.test("produce: strips the byte-order mark and CRLF line endings", async () => {
  await using fixture = await Fixture.open();
  const { code } = await fixture.produce("\ufeffk1\tv1\r\nk2\tv2\r\n\r\nk3\tv3\r\n", "-K", "\\t");
  assertEquals(code, 0);
  assertEquals(await fixture.consumed("-K", "\\x7c"), "k1|v1\nk2|v2\nk3|v3\n");
});

Deno.test("produce: reports records that the broker rejects and writes the others", async () => {
  await using fixture = await Fixture.open();
  const configs = { "cleanup.policy": "compact", "max.message.bytes": "1000" };
  await createTopic(fixture.client, "compacted", { configs });
  const path = `${fixture.node.directory}.lines`;
  const records = [{ key: "a", value: null }, { value: "no key" }, {
    key: "b",
    value: "x".repeat(2000),
  }];
  const text = [...records, { key: "c", value: "" }].map((record) => JSON.stringify(record)).join(
    "\n",
  );
  await Deno.writeTextFile(path, text);
  const server = `127.0.0.1:${fixture.node.port}`;
  const { code, err } = await run("produce", "compacted", "-b", server, "--json", "-f", path);
  await Deno.remove(path);
  assertEquals(code, 1);
  const errors = lines(err).toSorted();
  assertEquals(errors.length, 3, err);
  assertEquals(errors[0], "2 records written to compacted.");
  assert(errors[1].startsWith("takhin: line 2: INVALID_RECORD: "), err);
  assert(errors[2].startsWith("takhin: line 3: MESSAGE_TOO_LARGE: "), err);
});

Deno.test("produce: prints the record count on a terminal", async () => {
  await using fixture = await Fixture.open();
  const path = `${fixture.node.directory}.lines`;
  await Deno.writeTextFile(path, "a\n");
  const args = ["produce", "t", "-b", `127.0.0.1:${fixture.node.port}`, "-f", path];
  const { code, err } = await runWith({ isTerminal: true }, ...args);
  await Deno.remove(path);
  assertEquals(code, 0);
  assert(err.endsWith("1 record written to t.\n"), err);
});

Deno.test("consume: honors absolute and relative --offset values and --max", async () => {
  await using fixture = await Fixture.open();
  for (const values of [["a", "b"], ["c"], ["d", "e"]]) {
    await produceBatch(fixture.client, "t", batchOf(values));
  }
  assertEquals(await fixture.consumed("-o", "1"), "b\nc\nd\ne\n");
  assertEquals(await fixture.consumed("--offset", "-2"), "d\ne\n");
  assertEquals(await fixture.consumed("-o", "-99"), "a\nb\nc\nd\ne\n");
  assertEquals(await fixture.consumed("-o", "beginning", "-n", "3"), "a\nb\nc\n");
  assertEquals(await fixture.consumed("-o", "end"), "");
  assertEquals(await fixture.consumed("-o", "5"), "");
  const { code, err } = await fixture.consume("-o", "6");
  assertEquals([code, lines(err).length], [1, 1]);
  assert(err.includes("OFFSET_OUT_OF_RANGE: offset 6 is past the end offset 5 of t-0"), err);
});

Deno.test("consume: --time accepts Unix milliseconds or a date", async () => {
  await using fixture = await Fixture.open();
  const records = [0, 1000, 2000].map((ms) => ({
    timestamp: RECORD_TIME_MS + ms,
    value: bytes(`${ms}`),
  }));
  await produceBatch(fixture.client, "t", buildBatch(records));
  assertEquals(await fixture.consumed("--time", `${RECORD_TIME_MS + 500}`), "1000\n2000\n");
  const date = new Date(RECORD_TIME_MS + 2000).toISOString();
  assertEquals(await fixture.consumed("--time", date), "2000\n");
  assertEquals(await fixture.consumed("--time", "2100-01-01"), "");
});

Deno.test("consume: reads all partitions, or only the selected ones", async () => {
  await using fixture = await Fixture.open(3);
  for (const partition of [0, 1, 2]) {
    await produceBatch(fixture.client, "t", batchOf([`of ${partition}`]), { partition });
  }
  assertEquals(await fixture.consumed(), "of 0\nof 1\nof 2\n");
  assertEquals(await fixture.consumed("-p", "2", "-p", "0"), "of 2\nof 0\n");
  assertEquals(await fixture.consumed("-n", "2"), "of 0\nof 1\n");
  for (const invalid of ["3", "first"]) {
    const { code, err } = await fixture.consume("-p", invalid);
    assertEquals(code, 2);
    assert(err.includes(`t has no partition ${invalid}`), err);
  }
});

Deno.test("consume: stops at the end offset that it saw at startup", async () => {
  await using broker = FakeBroker.listen();
  const partitions = [{ partitionIndex: 0, leaderId: 1 }];
  broker
    .on(Metadata, () => ({
      brokers: [{ nodeId: 1, host: "127.0.0.1", port: broker.port }],
      topics: [{ name: "t", partitions }],
    }))
    .on(ListOffsets, ({ topics: [{ name, partitions: [{ timestamp }] }] }) => {
      const offset = timestamp === -1 ? 2 : 0;
      return { topics: [{ name, partitions: [{ partitionIndex: 0, offset }] }] };
    })
    .on(Fetch, () => {
      const records = batchOf(["a", "b", "came later"]);
      return { responses: [{ partitions: [{ partitionIndex: 0, highWatermark: 3, records }] }] };
    });
  const { code, out } = await run("consume", "t", "-b", broker.address);
  assertEquals([code, out], [0, "a\nb\n"]);
});

Deno.test("consume: reports an unknown topic", async () => {
  await using fixture = await Fixture.open();
  const { code, err } = await run("consume", "unknown", "-b", `127.0.0.1:${fixture.node.port}`);
  assertEquals([code, lines(err).length], [1, 1]);
  assert(err.includes("UNKNOWN_TOPIC_OR_PARTITION"), err);
});

Deno.test("consume --follow: prints new records from all partitions", async () => {
  await using fixture = await Fixture.open(3);
  await produceBatch(fixture.client, "t", batchOf(["before"]), { partition: 1 });
  let seen = "";
  let next = Promise.withResolvers<void>();
  const onOutput = (chunk: Uint8Array) => {
    seen += new TextDecoder().decode(chunk);
    if (chunk.length > 0) next.resolve();
  };
  const consuming = fixture.consumeWith({ onOutput }, "--follow", "-n", "4");
  for (const [value, partition] of [["zero", 0], ["two", 2], ["one", 1]] as const) {
    await next.promise;
    next = Promise.withResolvers<void>();
    await produceBatch(fixture.client, "t", batchOf([value]), { partition });
  }
  const { code, out } = await consuming;
  assertEquals([code, out], [0, "before\nzero\ntwo\none\n"]);
  assertEquals(seen, out);
});

Deno.test("consume: prints the record count on a terminal", async () => {
  await using fixture = await Fixture.open();
  await produceBatch(fixture.client, "t", batchOf(["a", "b"]));
  const { out, err } = await fixture.consumeWith({ isTerminal: true });
  assertEquals([out, err], ["a\nb\n", "2 records read.\n"]);
});

Deno.test("produce --json applies --key and --header, and overridden options cause a warning", async () => {
  await using fixture = await Fixture.open();
  await fixture.produce(
    '{"value":"v"}\n{"key":"own","value":"w","headers":{"a":"1"}}',
    "--json",
    "-k",
    "k",
    "-H",
    "b=2",
  );
  assertEquals(await fixture.consumed("-k", "-H"), "b=2\tk\tv\na=1,b=2\tk\tw\n");
  for (const option of ["--json", "--key=k"]) {
    const { err } = await fixture.produce('{"value":"v"}', option, "-K", ":");
    assert(err.includes("has no effect"), err);
  }
});

Deno.test("consume --offset accepts common names, and skips partitions that are too short", async () => {
  await using fixture = await Fixture.open(2);
  await fixture.produce("a\nb\nc\n", "-p", "1");
  for (const mode of [[], ["-f", "-n", "1"]]) {
    const { code, out, err } = await fixture.consume("-o", "2", ...mode);
    assertEquals([code, out], [0, "c\n"]);
    assert(err.includes("past the end of t-0"), err);
  }
  assertEquals(await fixture.consumed("-o", "start"), "a\nb\nc\n");
  assert((await fixture.consume("-o", "first")).err.includes("expected beginning, end"));
});

Deno.test("--bootstrap-server accepts a listener name, but never uses plaintext for SSL://", async () => {
  await using fixture = await Fixture.open();
  for (
    const [name, expected] of Object.entries({
      PLAINTEXT: 0,
      PLAINTEXT_HOST: 0,
      SSL: 2,
      sasl_ssl: 2,
      http: 2,
    })
  ) {
    const { code } = await run("consume", "t", "-b", `${name}://127.0.0.1:${fixture.node.port}`);
    assertEquals(code, expected, name);
  }
});
