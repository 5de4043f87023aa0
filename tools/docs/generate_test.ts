import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { GENERATED, withGenerated } from "./generate.ts";

for (const [path, generate] of GENERATED) {
  Deno.test(`${path} matches the code (run \`deno task docs\` to update it)`, async () => {
    const page = Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));
    assertEquals(page, withGenerated(page, await generate()));
  });
}

Deno.test("withGenerated: rejects a page without markers", () => {
  assertThrows(() => withGenerated("text", "generated"), Error, "markers");
});
