import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { parseBody } from "./body.ts";
import { HttpError } from "./errors.ts";
import {
  arrayOf,
  BOOLEAN,
  enumOf,
  INT32,
  objectOf,
  optional,
  STRING,
  TIMESTAMP,
  validate,
} from "./validation.ts";

const BODY = objectOf({
  id: INT32,
  name: optional(STRING),
  count: optional(INT32),
  flag: optional(BOOLEAN),
  time: optional(TIMESTAMP),
  items: optional(arrayOf(objectOf({ kind: enumOf(["A", "B"]) }))),
});

Deno.test("validate() converts scalars as Confluent's proxy does, and treats null as absent", () => {
  const text = '{"id":" 7 ","name":1.50,"count":"","flag":"true","time":1.5,"items":null}';
  assertEquals(validate(BODY, parseBody(text)), {
    id: 7,
    name: "1.50",
    count: undefined,
    flag: true,
    time: 1500,
    items: undefined,
  });
});

Deno.test("validate() reports the first problem with Confluent's status code", () => {
  const cases = [
    ["[]", 400, "The body must be a JSON object, not []"],
    ["1.0", 400, "The body must be a JSON object, not 1.0"],
    ['{"id":null}', 400, "id is missing"],
    ['{"id":""}', 400, "id is missing"],
    ['{"id":2147483648}', 400, "id must be an integer, not 2147483648"],
    ['{"id":1,"items":[null]}', 400, "items[0] must be a JSON object, not null"],
    ['{"id":1,"items":[{"kind":5}]}', 400, "items[0].kind must be one of A, B, not 5"],
    ['{"id":"x","other":1}', 422, "Unrecognized field: other"],
  ] as const;
  for (const [text, status, message] of cases) {
    const error = assertThrows(() => validate(BODY, parseBody(text)), HttpError);
    assertEquals([error.status, error.message], [status, message], text);
  }
});
