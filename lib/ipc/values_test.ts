import { Buffer } from "node:buffer";
import { assertEquals } from "../testing/assert.ts";
import { deserialize, serialize } from "./values.ts";

const copy = (value: unknown) => deserialize(serialize(value));

Deno.test("serialize: values that JSON lacks are preserved, also when nested", () => {
  const value = {
    numbers: [NaN, Infinity, -Infinity, 0.5, 2n ** 70n],
    map: new Map<unknown, unknown>([[1, new Set(["a", null])], ["b", undefined]]),
    bytes: Uint8Array.of(0, 255),
    text: "\ud800 \u{1F600}",
  };
  assertEquals(copy(value), value);
  assertEquals([...copy([1, undefined, undefined]) as unknown[]], [1, undefined, undefined]);
  assertEquals(copy(Buffer.from([1])), Uint8Array.of(1));
});

Deno.test("serialize: data that resembles a tag stays data", () => {
  const value = [{ $: "map", v: [[1, 2]] }, { $: { $: 1 } }, '"$":'];
  assertEquals(copy(value), value);
});
