import { assertEquals } from "../../../lib/testing/assert.ts";
import { answerType, bodyType, charsetOf } from "./media_types.ts";

const OFFERED = ["application/a+json", "application/b+json"];

Deno.test("an answer has the form that is asked for, by its name before others", () => {
  for (
    const [accept, type] of [
      [null, OFFERED[0]],
      ["*/*", OFFERED[0]],
      ["application/*", OFFERED[0]],
      ["application/b+json", OFFERED[1]],
      ["*/*, application/b+json;q=0.1", OFFERED[1]],
      ["application/a+json;q=0.2, application/b+json;q=0.9", OFFERED[1]],
      ["APPLICATION/B+JSON; charset=utf-8", OFFERED[1]],
      ["application/a+json;q=0, text/plain", null],
      ["application/json", null],
    ] as const
  ) assertEquals(answerType(accept, OFFERED), type, String(accept));
});

Deno.test("a body without a type is taken for the most likely one", () => {
  assertEquals(bodyType(null, OFFERED), OFFERED[0]);
  assertEquals(bodyType("application/b+json; charset=utf-8", OFFERED), OFFERED[1]);
  assertEquals(bodyType("application/json", OFFERED), null);
  assertEquals(charsetOf('application/json; charset="UTF-8"'), "utf-8");
  assertEquals(charsetOf("application/json"), null);
});
