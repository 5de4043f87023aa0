import { Buffer } from "node:buffer";
import { assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import type { Codec } from "../codecs.d.ts";
import type { TopologyPlan } from "../streams/model/plan.ts";
import { bindCodecs } from "../streams/runtime/codec_binding.ts";
import { codec } from "./codecs.ts";
import { topic } from "./topic.ts";

const hex = (text: string) => Uint8Array.fromHex(text);
const utf8 = (text: string) => new TextEncoder().encode(text);

function bytesOf(length: number, write: (view: DataView) => void): Uint8Array {
  const bytes = new Uint8Array(length);
  write(new DataView(bytes.buffer));
  return bytes;
}

function assertCodec<T>(
  codec: Codec<T>,
  values: fc.Arbitrary<T>,
  encode: (value: T) => Uint8Array,
) {
  fc.assert(fc.property(values, (value) => {
    const expected = encode(value);
    assertEquals(codec.encode(value), expected);
    // Input is a view into a larger buffer.
    assertEquals(codec.decode(Uint8Array.of(1, ...expected, 1).subarray(1, -1)), value);
  }));
}

Deno.test("codecs: each writes the bytes of a reference implementation, and reads them back", () => {
  for (const unit of ["binary", "binary-ascii"] as const) {
    assertCodec(codec.string, fc.string({ unit, maxLength: 100, size: "max" }), utf8);
  }
  assertCodec(codec.string, fc.constantFrom("\ufeffa", "é", "\u0100"), utf8);
  assertCodec(codec.int32, fc.integer(), (n) => bytesOf(4, (view) => view.setInt32(0, n)));
  assertCodec(
    codec.int64,
    fc.maxSafeInteger(),
    (n) => bytesOf(8, (view) => view.setBigInt64(0, BigInt(n))),
  );
  assertCodec(codec.double, fc.double(), (n) => bytesOf(8, (view) => view.setFloat64(0, n)));
  const finite = fc.double({ noNaN: true, noDefaultInfinity: true }).map((n) => n + 0);
  assertCodec(codec.number, fc.oneof(finite, fc.constant(2 ** 60)), (n) => utf8(JSON.stringify(n)));
});

Deno.test("codecs: a value of the wrong type or range is rejected", () => {
  const cases: [Codec<never>["encode"], unknown, string][] = [
    [codec.string.encode, 1, "codec.string requires a string, but got 1"],
    [codec.string.encode, "a\ud800", "unpaired surrogate"],
    [codec.number.encode, "1", "a string"],
    [codec.number.encode, NaN, "NaN"],
    [codec.int32.encode, 2 ** 31, "32-bit"],
    [codec.int32.encode, 1n, "a bigint"],
    [codec.int64.encode, 0.5, "safe integer"],
    [codec.int64.encode, 2 ** 53, "safe integer"],
    [codec.double.encode, new Date(), "an instance of Date"],
    [codec.bytes.encode, [1], "an array"],
    [codec.bytes.encode, new Uint16Array(1), "Uint16Array"],
  ];
  for (const [encode, value, message] of cases) {
    assertThrows(() => encode(value as never), TypeError, message);
  }
});

Deno.test("codecs: bytes that would lose information are undecodable", () => {
  const cases: [Codec<unknown>["decode"], Uint8Array, string][] = [
    [codec.string.decode, hex("61ff"), "not valid UTF-8"],
    [codec.string.decode, hex("eda080"), "not valid UTF-8"],
    [codec.int32.decode, hex("0000000000"), "requires 4 bytes, but got 5"],
    [codec.int64.decode, hex("00000001"), "requires 8 bytes"],
    [codec.int64.decode, hex("0020000000000001"), "9007199254740993"],
    [codec.int64.decode, hex("8000000000000000"), "-9223372036854775808"],
    [codec.double.decode, hex(""), "requires 8 bytes"],
    [codec.number.decode, utf8(""), "requires a number"],
    [codec.number.decode, utf8("0x10"), "requires a number"],
    [codec.number.decode, utf8("9007199254740993"), "too large"],
    [codec.number.decode, utf8("1e999"), "too large"],
  ];
  for (const [decode, bytes, message] of cases) assertThrows(() => decode(bytes), Error, message);
});

Deno.test("codec.bytes copies in both directions, also from a Buffer", () => {
  const buffer = Buffer.of(1, 2);
  const copies = [codec.bytes.encode(buffer), codec.bytes.decode(buffer)];
  buffer.fill(0);
  assertEquals(copies, [hex("0102"), hex("0102")]);
});

Deno.test("topic() rejects an invalid name, and a codec that was not called", () => {
  assertThrows(() => topic("a b", codec.string, codec.string), TypeError, "Invalid topic name");
  assertThrows(
    () => topic("orders", codec.string, codec.json as never),
    TypeError,
    'The value codec of topic "orders" is a function',
  );
});

function planWith(value: Codec<string>) {
  const [source, sink, store, globalStore] = ["in", "out", "changelog", "global"]
    .map((topic) => ({ topic, key: codec.string, value }));
  const plan = {
    subtopologies: [{ sources: [source], sinks: [sink], stores: [store] }],
    globalTables: [{ source, store: globalStore }],
  } as unknown as TopologyPlan;
  return { plan, uses: Object.values({ source, sink, store, globalStore }) as never[] };
}

Deno.test("bindCodecs() binds a codec for each of its uses", async () => {
  const { plan, uses } = planWith({
    ...codec.string,
    bind: (target) => Promise.resolve({ ...codec.string, format: Object.values(target).join() }),
  });
  const codecsOf = await bindCodecs(plan);
  assertEquals(
    uses.map((use) => codecsOf(use).value.format),
    ["in,value,source", "out,value,sink", "changelog,value,store", "global,value,store"],
  );
  assertEquals(codecsOf(uses[0]).key.format, "string");
});

Deno.test("bindCodecs() names the topic of a codec that fails to bind", async () => {
  const { plan } = planWith({ ...codec.string, bind: () => Promise.reject(new Error("denied")) });
  await assertRejects(() => bindCodecs(plan), Error, 'value codec of topic "in": denied');
});
