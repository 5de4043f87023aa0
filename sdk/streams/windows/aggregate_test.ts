import { assertEquals } from "../../../lib/testing/assert.ts";
import type { Header, Stream, TestDriver, Window } from "../api.d.ts";
import { codec, hopping, sessions, topic, Topology, tumbling } from "../mod.ts";

const input = topic("input", codec.string, codec.string);
const output = topic("output", codec.string, codec.string);

function print<V>(stream: Stream<string, V, Window>, label = ""): void {
  stream.map((value, key, { start, end }) => `${label}${key}[${start},${end}]=${value}`).to(output);
}

/** Sends records written as `key@timestamp`, and returns the output. */
async function send(test: TestDriver, records: string): Promise<string[]> {
  for (const record of records.split(" ")) {
    const [key, timestamp] = record.split("@");
    await test.send(input, key, record, { timestamp: Number(timestamp) });
  }
  return test.readRecords(output).map(({ value, timestamp }) => `${value}@${timestamp}`);
}

Deno.test("tumbling windows: a record counts until any key moves stream time to the end of grace", async () => {
  const app = new Topology("app");
  print(app.stream(input).window(tumbling({ size: 10, grace: 5 })).count("n").toStream());
  const test = app.test();
  assertEquals(
    await send(test, "b@14 a@9 a@3 b@15 a@9"),
    ["b[10,20]=1@14", "a[0,10]=1@9", "a[0,10]=2@9", "b[10,20]=2@15"],
  );
  assertEquals(test.metrics().dropped.late, 1);
});

Deno.test("hopping windows: a partly late record updates its open windows and is reported once", async () => {
  const app = new Topology("app");
  print(
    app.stream(input).window(hopping({ size: 15, advance: 5, grace: 0 })).count("n").toStream(),
  );
  const test = app.test();
  await send(test, "b@20");
  assertEquals(await send(test, "a@12"), ["a[10,25]=1@12"]);
  assertEquals(test.metrics().dropped.late, 1);
});

Deno.test("windowed aggregations count a null value, and drop a null key without advancing stream time", async () => {
  const app = new Topology("app");
  const windowed = app.stream(input, { tombstones: true }).window(tumbling({ size: 10, grace: 0 }));
  print(windowed.count("n").toStream());
  const test = app.test();
  await test.send(input, null, "x", { timestamp: 100 });
  await test.send(input, "a", null, { timestamp: 1 });
  assertEquals(await send(test, "a@2"), ["a[0,10]=1@1", "a[0,10]=2@2"]);
  const { nullKey, nullValue } = test.metrics().dropped;
  assertEquals([nullKey, nullValue], [1, 0]);
});

Deno.test("sessions: a record between two sessions retracts both and merges them in order", async () => {
  const app = new Topology("app");
  const windowed = app.stream(input).window(sessions({ gap: 10, grace: 20 }));
  print(windowed.reduce("n", (left, right) => `${left},${right}`).toStream());
  assertEquals(
    (await send(app.test(), "a@0 a@20 a@10")).slice(2),
    ["a[0,0]=null@0", "a[20,20]=null@20", "a[0,20]=a@0,a@20,a@10@20"],
  );
});

Deno.test("sessions: a closed session is not merged, even if it is kept for queries", async () => {
  const app = new Topology("app");
  const counts = app.stream(input).window(sessions({ gap: 10, grace: 0, keep: 100 })).count("n");
  print(counts.final());
  const test = app.test();
  assertEquals(await send(test, "a@5 b@15 a@12 a@4 c@2"), ["a[5,5]=1@5"]);
  assertEquals(test.metrics().dropped.late, 1);
  assertEquals(await test.query(counts).windows("a"), [
    [{ start: 4, end: 12 }, 2],
    [{ start: 5, end: 5 }, 1],
  ]);
  assertEquals(await send(test, "c@5"), ["c[5,5]=1@5"]);
});

Deno.test("final(): results are ordered by window end and key, and advanceStreamTime releases them", async () => {
  const app = new Topology("app");
  print(app.stream(input).window(tumbling({ size: 10, grace: 10 })).count("n").final());
  const test = app.test();
  assertEquals(await send(test, "a@12 c@1 b@7 b@2"), []);
  await test.advanceStreamTime(18);
  assertEquals(await send(test, "b@3"), ["b[0,10]=2@7", "c[0,10]=1@1", "a[10,20]=1@12"]);
});

Deno.test("final(): results and updates are emitted in the order of their declaration", async () => {
  const app = new Topology("app");
  const counts = app.stream(input).window(tumbling({ size: 10, grace: 0 })).count("n");
  print(counts.toStream(), "before ");
  print(counts.final(), "final ");
  print(counts.toStream(), "after ");
  assertEquals(
    (await send(app.test(), "a@1 a@10")).slice(2),
    ["before a[10,20]=1@10", "final a[0,10]=1@1", "after a[10,20]=1@10"],
  );
});

Deno.test("final(): a time window's result has the headers of its last update", async () => {
  const app = new Topology("app");
  const counts = app.stream(input).window(tumbling({ size: 10, grace: 0 })).count("n");
  print(counts.final());
  const test = app.test();
  const headers: Header[] = [{ key: "id", value: Uint8Array.of(7) }, { key: "", value: null }];
  await test.send(input, "a", "x", { headers });
  await test.send(input, "b", "x", { headers });
  await test.send(input, "b", "x");
  assertEquals(await test.query(counts).windows("a"), [[{ start: 0, end: 10 }, 1]]);
  await test.advanceStreamTime(10);
  assertEquals(test.readRecords(output).map((record) => record.headers), [headers, []]);
});

Deno.test("window queries: a closed window stays queryable for keep", async () => {
  const app = new Topology("app");
  const windows = hopping({ size: 10, advance: 5, grace: 2, keep: 20 });
  const counts = app.stream(input).window(windows).count("n");
  print(counts.toStream());
  const test = app.test();
  await send(test, "a@1 a@6 b@31");
  const query = test.query(counts);
  assertEquals([await query.get("a", { at: 4 }), await query.get("a", { at: 5 })], [2, 1]);
  assertEquals(await query.windows("a", { from: 10 }), [[{ start: 5, end: 15 }, 1]]);
  await send(test, "b@32");
  assertEquals(await query.get("a", { at: 4 }), undefined);
});
