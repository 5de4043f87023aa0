import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { atOnce } from "../../../lib/async/pacer.ts";
import { HttpError } from "./errors.ts";
import { parseLongBody } from "./long_body.ts";

const parse = (text: string) => atOnce(parseLongBody(new TextEncoder().encode(text)));

Deno.test("a body's list is parsed item by item, whatever is in texts", () => {
  const items = [{ value: { a: [1, ']}\\"'] } }, { value: "{[" }, ["x"]];
  const text = JSON.stringify({ records: items, schema: '{"type":["null"]}' });
  assertEquals(parse(text), {
    body: { records: [0, 0, 0], schema: '{"type":["null"]}' },
    items,
  });
  assertEquals(parse('{"records":[1,null]}'), { body: { records: [1, null] }, items: [] });
});

Deno.test("no body is none, and what is no JSON is refused", () => {
  for (const text of ["", " \n", "null"]) assertEquals(parse(text), undefined);
  for (const text of ["{", '{"records":[{"a":1}}', '{"records":[{"a":}]}', '{"records":[{}{}]}']) {
    assertThrows(() => parse(text), HttpError);
  }
});
