import { assertEquals } from "../testing/assert.ts";
import { heapVariables } from "./heap_limit.ts";

const BYTES = 256 * 1024 * 1024;

Deno.test("heapVariables() adds to the existing flags, and requests no second exec", () => {
  const { DENO_V8_FLAGS: flags } = heapVariables(BYTES, "deno\0run\0", "--expose-gc")!;
  assertEquals(flags, "--expose-gc,--max-old-space-size=256");
  assertEquals(heapVariables(BYTES, "deno\0run\0", flags), null);
});

Deno.test("heapVariables() does not override a heap size on the command line", () => {
  assertEquals(heapVariables(BYTES, "deno\0--v8-flags=--max_old_space_size=400\0", ""), null);
});
