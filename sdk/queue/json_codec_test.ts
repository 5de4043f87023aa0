import { Buffer } from "node:buffer";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { jsonCodec } from "./json_codec.ts";

class Box {
  readonly open = () => this.content;
  constructor(readonly content: unknown) {}
}
class Secret {
  readonly #id = 1;
  get id(): number {
    return this.#id;
  }
}

const WRAPPERS: ((value: unknown) => unknown)[] = [
  (value) => value,
  (value) => [value, value],
  (value) => ({ value }),
  (value) => new Box(value),
  (value) => ({ toJSON: () => ({ value }) }),
];
const nested = (value: unknown) =>
  WRAPPERS.flatMap((outer) => WRAPPERS.map((inner) => outer(inner(value))));
const bytes = (text: string) => new TextEncoder().encode(text);

Deno.test("jsonCodec() writes the bytes of JSON.stringify if no content is lost", () => {
  const plain = [
    null,
    "\ud800",
    1e20,
    { a: undefined },
    [undefined],
    JSON.parse('{"__proto__":1}'),
  ];
  const instances = [new Date(0), new URL("a:b"), Buffer.from("a"), Uint8Array.of(1), Object(1)];
  for (const data of [...plain, ...instances, new (class {})()].flatMap(nested)) {
    const text = JSON.stringify(data);
    assertEquals(jsonCodec().encode(data), bytes(text));
    assertEquals(JSON.stringify(jsonCodec().decode(bytes(text))), text);
  }
});

Deno.test("jsonCodec() rejects a value whose content would be lost, at any depth", () => {
  const circular: unknown[] = [];
  circular.push(circular, circular);
  const plain = [NaN, Infinity, 1n, Symbol(), { run() {} }, circular];
  const collections = [
    new Map([[1, 2]]),
    new Set([1]),
    new ArrayBuffer(1),
    new URLSearchParams("a=1"),
  ];
  const others = [new Date(NaN), /a/, new Error("a"), Promise.resolve(), new Secret()];
  for (const data of [...plain, ...collections, ...others].flatMap(nested)) {
    assertThrows(() => jsonCodec().encode(data), TypeError);
  }
  assertThrows(() => jsonCodec().encode(undefined), TypeError);
  assertThrows(() => jsonCodec().encode({ ids: [new Set([1])] }), TypeError, "Set at $.ids[0]");
});

Deno.test("jsonCodec() never rounds another producer's integer", () => {
  const value = bytes('{"id":1234567890123456789}');
  assertThrows(() => jsonCodec().decode(value), RangeError, "largeNumbers");
  assertEquals(jsonCodec("string").decode(value), { id: "1234567890123456789" });
  assertEquals(jsonCodec().decode(null), null);
});
