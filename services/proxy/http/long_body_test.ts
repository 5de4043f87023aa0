import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import { HttpError } from "./errors.ts";
import { parseLongBody } from "./long_body.ts";

const parse = (text: string) => runToCompletion(parseLongBody(new TextEncoder().encode(text)));

Deno.test("parseLongBody() splits an array into items, ignoring brackets inside strings", () => {
  const items = [{ value: { a: [1, ']}\\"'] } }, { value: "{[" }, ["x"]];
  const text = JSON.stringify({ records: items, schema: '{"type":["null"]}' });
  assertEquals(parse(text), {
    body: { records: [0, 0, 0], schema: '{"type":["null"]}' },
    items,
  });
  assertEquals(parse('{"records":[1,null]}'), { body: { records: [1, null] }, items: [] });
});

Deno.test("parseLongBody() returns undefined for an empty body and rejects invalid JSON", () => {
  for (const text of ["", " \n", "null"]) assertEquals(parse(text), undefined);
  for (const text of ["{", '{"records":[{"a":1}}', '{"records":[{"a":}]}', '{"records":[{}{}]}']) {
    assertThrows(() => parse(text), HttpError);
  }
});
