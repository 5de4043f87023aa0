import { assertThrows } from "./testing/assert.ts";
import { invariant, InvariantError } from "./invariant.ts";

Deno.test("invariant() throws only if the condition is false, with the rule and the values", () => {
  invariant(true, "start <= end", 0, 1);
  assertThrows(
    () => invariant(false, "start <= end", 1, 0),
    InvariantError,
    "start <= end (got 1 and 0).",
  );
  assertThrows(() => invariant(false, "one leader"), InvariantError, "one leader. This is a bug");
});
