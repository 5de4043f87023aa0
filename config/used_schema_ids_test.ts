import { assert, assertEquals } from "../lib/testing/assert.ts";
import { highestUsedId, NO_USED_IDS, parseUsedIds, raiseUsedIds } from "./used_schema_ids.ts";

Deno.test("used schema IDs: never decrease, and fit in a config for any number of contexts", () => {
  const assigned = Array.from(
    { length: 300 },
    (_, i) => [`.${"界".repeat(i % 200)}`, (i * 7919) % 1000] as const,
  );
  let used = NO_USED_IDS;
  for (const [context, id] of assigned) {
    const json = JSON.stringify(raiseUsedIds(used, { byContext: { [context]: id }, all: 0 }));
    assert(new TextEncoder().encode(json).length <= 32_767);
    used = parseUsedIds(json)!;
  }
  assertEquals(assigned.filter(([context, id]) => highestUsedId(used, context) < id), []);
});

Deno.test("used schema IDs: invalid values are rejected", () => {
  const ids = ["-1", "1.5", '"1"', "2147483648"].map((id) => `{"all":0,"byContext":{".":${id}}}`);
  for (const text of ["", "5", "null", '{"all":0}', '{"all":0,"byContext":[1]}', ...ids]) {
    assertEquals(parseUsedIds(text), null, text);
  }
});
