import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { PASSES_MAX, repeatUntilSteady } from "./steady_state.ts";

Deno.test("repeatUntilSteady(): neither one noisy pass nor a slow decline ends the warm-up", async () => {
  for (const costs of [[9, 9, 9], [9, 6, 7, 4, 4, 5], [100, 97, 94, 91, 88, 88, 88]]) {
    assertEquals(await repeatUntilSteady((i) => Promise.resolve(costs[i])), costs);
  }
});

Deno.test("repeatUntilSteady(): a cost that never settles is an error", async () => {
  const falling = () => repeatUntilSteady((i) => Promise.resolve(2 ** -i));
  await assertRejects(falling, Error, `${PASSES_MAX} passes`);
});
