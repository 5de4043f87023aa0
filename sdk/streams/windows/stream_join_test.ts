import { assertEquals } from "../../../lib/testing/assert.ts";
import type { JoinWindow, TestDriver } from "../api.d.ts";
import { codec, topic, Topology } from "../mod.ts";

const lefts = topic("lefts", codec.string, codec.string);
const rights = topic("rights", codec.string, codec.string);
const output = topic("output", codec.string, codec.string);
const pair = (left: string | null, right: string | null): string => `${left}+${right}`;

function start(type: "inner" | "left" | "outer", window: JoinWindow): TestDriver {
  const app = new Topology("app");
  const left = app.stream(lefts, { tombstones: true });
  const right = app.stream(rights, { tombstones: true });
  if (type === "inner") left.join("j", right, window, pair).to(output);
  else if (type === "left") left.leftJoin("j", right, window, pair).to(output);
  else left.outerJoin("j", right, window, pair).to(output);
  return app.test();
}

/** Sends records written as side, key and timestamp, such as `La10`, and returns the output. A suffix is ignored. */
async function send(test: TestDriver, records: string): Promise<string[]> {
  for (const record of records.split(" ")) {
    const timestamp = parseInt(record.slice(2));
    await test.send(record[0] === "L" ? lefts : rights, record[1], record, { timestamp });
  }
  return test.readRecords(output).map(({ value, timestamp }) => `${value}@${timestamp}`);
}

Deno.test("stream join: bounds are inclusive, and matches are ordered by timestamp and arrival", async () => {
  const test = start("inner", { within: 10, grace: 50 });
  assertEquals(
    await send(test, "Ra31 Ra30 Ra10z Ra10a Ra9 Rb20 La20"),
    ["La20+Ra10z@20", "La20+Ra10a@20", "La20+Ra30@30"],
  );
});

Deno.test("stream join: records in order match at the bound of a window without grace", async () => {
  const after = start("inner", { within: { before: 0, after: 10 }, grace: 0 });
  assertEquals(await send(after, "Ra4 La5 Lb15 Ra15 Ra16"), ["La5+Ra15@15"]);
  assertEquals(after.metrics().dropped.late, 0);
  assertEquals(await send(start("inner", { within: 0, grace: 0 }), "La5 Ra5"), ["La5+Ra5@5"]);
});

Deno.test("stream join: a self-join emits each ordered pair once", async () => {
  const app = new Topology("app");
  const stream = app.stream(lefts);
  stream.join("j", stream, { within: 10, grace: 0 }, pair).to(output);
  assertEquals(
    await send(app.test(), "La1 La2"),
    ["La1+La1@1", "La2+La1@2", "La1+La2@2", "La2+La2@2"],
  );
});

Deno.test("left join: an unmatched record is emitted after its window closes, with its own timestamp", async () => {
  const test = start("left", { within: 10, grace: 5 });
  assertEquals(await send(test, "La0 Lb0 Rb1 Rc15"), ["Lb0+Rb1@1"]);
  assertEquals(await send(test, "Rc16"), ["La0+null@0"]);
});

Deno.test("left join: an unmatched result has the headers of the record that closed its window", async () => {
  const test = start("left", { within: 10, grace: 0 });
  const headers = [{ key: "closing", value: null }];
  await test.send(lefts, "a", "x", { timestamp: 0, headers: [{ key: "own", value: null }] });
  await test.send(rights, "b", "y", { timestamp: 11, headers });
  assertEquals(test.readRecords(output).map((record) => record.headers), [headers]);
});

Deno.test("left join: as in Kafka, the next check waits for the last unmatched record", async () => {
  const test = start("left", { within: 10, grace: 0 });
  assertEquals(await send(test, "La0 Lb5 Lc8 Rx11 Rx18"), ["La0+null@0"]);
  assertEquals(await send(test, "Rx19"), ["Lb5+null@5", "Lc8+null@8"]);
});

Deno.test("outer join: advanceStreamTime emits unmatched records by time, right side first", async () => {
  const test = start("outer", { within: 10, grace: 0 });
  await send(test, "Lb1 La1 Rc1 Rd2");
  await test.advanceStreamTime(11);
  assertEquals(
    test.read(output).map(([, value]) => value),
    ["null+Rc1", "La1+null", "Lb1+null", "null+Rd2"],
  );
});

Deno.test("left join: a left record with a null key is emitted immediately, and other nulls are dropped", async () => {
  const test = start("left", { within: 10, grace: 0 });
  await send(test, "La1");
  await test.send(lefts, null, "left");
  await test.send(rights, null, "right");
  await test.send(lefts, "a", null, { timestamp: 100 });
  assertEquals(await send(test, "Ra2"), ["left+null@0", "La1+Ra2@2"]);
  const { nullKey, nullValue } = test.metrics().dropped;
  assertEquals([nullKey, nullValue], [1, 1]);
});

Deno.test("left join: a record that can make an unmatched result wrong is reported as late", async () => {
  const cases: [records: string, results: string[]][] = [
    ["Ra0 Rb100 La1", ["La1+null@1"]],
    ["La0 Rb16 Ra10", ["La0+null@0", "La0+Ra10@10"]],
    ["Rb12 La0 Ra10", ["La0+null@0", "La0+Ra10@10"]],
    ["Lb100 La0", ["La0+null@0"]],
  ];
  for (const [records, results] of cases) {
    const test = start("left", { within: 10, grace: 5 });
    assertEquals(await send(test, records), results, records);
    assertEquals(test.metrics().dropped.late, 1, records);
  }
});
