import { assertEquals } from "../../lib/testing/assert.ts";
import { requestType, responseType } from "./media_types.ts";

const A = "application/a+json";
const B = "application/b+json";

Deno.test("responseType() follows the Accept header under either preference", () => {
  const cases = [
    [null, A],
    ["", A],
    ["*/*", A],
    ["application/*", A],
    ["text/html, *; q=.2", A],
    [B, B],
    [`${A};q=0.2, ${B};q=0.9`, B],
    ["APPLICATION/B+JSON; charset=utf-8", B],
    ["application/json", null],
    [`${A};q=0, text/plain`, null],
    [`${A};q=0, */*`, B],
    [`${A};charset=utf-8;q=0, ${B};q=0, */*`, null],
  ] as const;
  for (const preference of ["server", "named"] as const) {
    for (const [accept, type] of cases) {
      assertEquals(responseType(accept, [A, B], preference), type, `${preference}: ${accept}`);
    }
  }
});

Deno.test("responseType() uses the preference to choose among acceptable types", () => {
  for (const accept of [`*/*, ${B};q=0.1`, `${B}, */*`, `${B}, ${A}`]) {
    assertEquals(responseType(accept, [A, B], "server"), A, accept);
    assertEquals(responseType(accept, [A, B], "named"), B, accept);
  }
});

Deno.test("requestType() ignores parameters and defaults to the first supported type", () => {
  assertEquals(requestType(null, [A, B]), A);
  assertEquals(requestType(`${B}; charset=utf-8`, [A, B]), B);
  assertEquals(requestType("application/json", [A, B]), null);
});
