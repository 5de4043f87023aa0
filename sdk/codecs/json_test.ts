import { runInNewContext } from "node:vm";
import { z } from "zod";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import type { Codec, StandardSchema } from "../codecs.d.ts";
import { json } from "./json.ts";

const read = <T>(codec: Codec<T>, text: string) => codec.decode(new TextEncoder().encode(text));
const write = <T>(codec: Codec<T>, value: unknown) =>
  new TextDecoder().decode(codec.encode(value as T));

Deno.test("json: every JSON value is read back as it was written", () => {
  const codec = json();
  fc.assert(fc.property(fc.jsonValue({ stringUnit: "binary" }), (value) => {
    assertEquals(JSON.stringify(codec.decode(codec.encode(value))), JSON.stringify(value));
  }));
  assertEquals(read(codec, write(codec, ["\ud800", 2 ** 60, 1e300])), ["\ud800", 2 ** 60, 1e300]);
});

Deno.test("json: a value that JSON would change is rejected with its path", () => {
  const circular: unknown[] = [];
  circular.push(circular);
  const cases: [unknown, string][] = [
    [{ a: [0, { "b c": NaN }] }, 'NaN at $.a[1]["b c"]'],
    [-Infinity, "-Infinity at $"],
    [{ seen: new Set([1]) }, "an instance of Set at $.seen"],
    [new Map(), "an instance of Map"],
    [new Uint8Array(1), "an instance of Uint8Array"],
    [new (class Cart {})(), "an instance of Cart"],
    [Promise.resolve(1), "an instance of Promise"],
    [{ id: 1n }, "a bigint at $.id"],
    [[undefined], "undefined at $[0]"],
    [{ toJSON: () => 1 }, "a function"],
    [{ at: new Date(0) }, "z.coerce.date()"],
    [circular, "circular"],
  ];
  for (const [value, message] of cases) {
    assertThrows(() => write(json(), value), TypeError, message);
  }
});

Deno.test("json: undefined properties and the plain objects of another realm are accepted", () => {
  assertEquals(write(json(), { a: undefined, b: Object.create(null) }), '{"b":{}}');
  assertEquals(write(json(), runInNewContext("({ a: [1] })")), '{"a":[1]}');
});

Deno.test("json: a number that would lose digits is undecodable, unless it is read as a string", () => {
  for (const text of ["9007199254740993", '{"a": -9007199254740993}', "[1,1e999]"]) {
    assertThrows(() => read(json(), text), RangeError, "largeNumbers");
  }
  const exact = '["\\": 9007199254740993", 9007199254740991, 0.12345678901234567890, 1e3]';
  assertEquals(read(json(), exact), JSON.parse(exact));
  const lenient = json(undefined, { largeNumbers: "string" });
  assertEquals(read(lenient, "[9007199254740993,9007199254740992,7]"), [
    "9007199254740993",
    "9007199254740992",
    7,
  ]);
});

Deno.test("json with a schema: a large number is undecodable only if the value depends on it", () => {
  const event = '{"op":"c","ts_ns":1798481234567891234}';
  assertEquals(read(json(z.object({ op: z.string() })), event), { op: "c" });
  for (const ts_ns of [z.number(), z.number().positive(), z.coerce.string(), z.unknown()]) {
    assertThrows(() => read(json(z.object({ ts_ns })), event), RangeError, "largeNumbers");
  }
});

Deno.test("json: a byte order mark is ignored, and other bytes are undecodable", () => {
  assertEquals(read(json(), "\ufeff[1]"), [1]);
  assertThrows(() => read(json(), ""), SyntaxError);
  assertThrows(() => json().decode(Uint8Array.of(0x22, 0xff, 0x22)), TypeError, "UTF-8");
  assertThrows(
    () => json().decode(Uint8Array.of(0, 0, 0, 0, 200, 0x31)),
    SyntaxError,
    "schema registry",
  );
});

Deno.test("json: a value that is too deep to be written is undecodable", () => {
  const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);
  assertEquals(json().encode(read(json(), nested(257))).length, 2 * 257);
  for (const depth of [258, 100_000]) {
    assertThrows(() => read(json(), nested(depth)), RangeError, "nested deeper");
  }
});

const Order = z.object({
  items: z.array(z.object({ cents: z.int() })),
  state: z.string().default("new"),
});

Deno.test("json with a schema: an invalid value is rejected in both directions", () => {
  const message = "$.items[0].cents: Invalid input";
  assertThrows(() => read(json(Order), '{"items":[{"cents":"1"}]}'), TypeError, message);
  assertThrows(() => write(json(Order), { items: [{ cents: 0.5 }] }), TypeError, message);
  assertThrows(() => write(json(Order), { items: Array(8).fill(1) }), TypeError, "and 3 more");
});

Deno.test("json with a schema: the output has the schema's order, defaults and properties", () => {
  assertEquals(
    write(json(Order), { secret: 1, state: "paid", items: [] }),
    '{"items":[],"state":"paid"}',
  );
  assertEquals(write(json(Order), { items: [] }), '{"items":[],"state":"new"}');
});

Deno.test("json with a schema: a transformed value is written only if it is read back unchanged", () => {
  const dates = json(z.object({ at: z.coerce.date() }));
  assertEquals(read(dates, write(dates, { at: new Date(5) })), { at: new Date(5) });
  assertThrows(() => write(json(z.any()), { at: new Date(5) }), TypeError, "would change $.at");
  assertThrows(() => write(json(z.any()), { at: new Map() }), TypeError, "Map");

  const cents = json(z.object({ price: z.number().transform((price) => price * 100) }));
  assertEquals(read(cents, '{"price":2}'), { price: 200 });
  assertThrows(() => write(cents, { price: 200 }), TypeError, "would change $.price");
  const lengths = json(z.string().transform((text) => text.length));
  assertThrows(() => write(lengths, 2), TypeError, "if the schema transforms them");
});

Deno.test("json with a schema: a default that JSON cannot represent is rejected", () => {
  const schema = z.object({ seen: z.set(z.string()).default(new Set()) });
  assertThrows(() => write(json(schema), {}), TypeError, "Set at $.seen");
});

Deno.test("json with a schema: path segments may be objects, as in Valibot", () => {
  const validate = () => ({ issues: [{ message: "bad", path: [{ key: "a" }, { key: 0 }] }] });
  const schema: StandardSchema<never> = { "~standard": { version: 1, validate } };
  assertThrows(() => read(json(schema), "1"), TypeError, "$.a[0]: bad");
});

Deno.test("json: an asynchronous schema, another object and an unknown option are rejected", () => {
  const validate = () => Promise.reject(new Error("must not be an unhandled rejection"));
  const rejecting: StandardSchema<string> = { "~standard": { version: 1, validate } };
  for (const schema of [rejecting, z.string().refine(() => Promise.resolve(true))]) {
    assertThrows(() => read(json(schema), '"a"'), TypeError, "codecs are synchronous");
  }
  assertThrows(() => json({ type: "object" } as never), TypeError, "Expected a Standard Schema");
  assertThrows(() => json(Order, { strict: true } as never), TypeError, '"strict"');
});
