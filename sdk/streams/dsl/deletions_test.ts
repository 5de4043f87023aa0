import { assertEquals } from "../../../lib/testing/assert.ts";
import { codec, type Stream, topic, Topology } from "../mod.ts";

type Strings = Stream<string | null, string>;

const [input, other] = ["in", "other"].map((name) => topic(name, codec.string, codec.string));

/** Each callback throws for a null value. */
const STEPS: readonly ((stream: Strings) => Strings)[] = [
  (stream) => stream,
  (stream) => stream.filter((value) => value.length > 0),
  (stream) => stream.peek((value) => void value.length),
  (stream) => stream.map((value) => value.trim()),
  (stream) => stream.flatMap((value) => [value.trim()]),
  (stream) => stream.mapAsync((value) => Promise.resolve(value.trim())),
  (stream) => stream.filter(() => false).merge(stream.filter(() => true)),
];

/** Returns the row and the number of dropped tombstones. */
async function afterTombstone(declare: (app: Topology) => Strings) {
  const app = new Topology("app");
  const table = declare(app).withCodec(codec.string).toTable("t");
  const test = app.test();
  await test.send(input, "k", "v");
  await test.send(input, "k", null);
  return [await test.query(table).get("k"), test.metrics().dropped.nullValue];
}

Deno.test("toTable() deletes a row after any operators that keep the key", async () => {
  for (const first of STEPS) {
    for (const second of STEPS) {
      const result = await afterTombstone((app) => second(first(app.stream(input))));
      assertEquals(result, [undefined, 0], `${first}, ${second}`);
    }
  }
  const merged = await afterTombstone((app) => app.stream(other).merge(app.stream(input)));
  assertEquals(merged, [undefined, 0]);
});

Deno.test("toTable() drops a tombstone that is unwanted, or whose row is unknown", async () => {
  const declarations: ((app: Topology) => Strings)[] = [
    (app) => app.stream(input, { tombstones: false }),
    (app) => app.stream(input).keyBy("keys", () => "k", codec.string),
    (app) => app.stream(input).filter(() => true).merge(app.stream(other)),
  ];
  for (const declare of declarations) assertEquals(await afterTombstone(declare), ["v", 1]);
});
