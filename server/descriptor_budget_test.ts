import { assert, assertEquals } from "../lib/testing/assert.ts";
import { divideDescriptors } from "./descriptor_budget.ts";

Deno.test("descriptor budget: segment files and connections leave a reserve for other uses", () => {
  for (const limit of [150, 256, 1024, 4096, 1_000_000]) {
    const { segmentFiles, connections, httpConnections } = divideDescriptors(limit);
    assertEquals(limit - segmentFiles - connections - 3 * httpConnections, 64);
    assert(segmentFiles >= 28 && connections >= 28 && httpConnections >= 8);
  }
});

Deno.test("descriptor budget: a few connections are allowed however low the limit is", () => {
  assert(divideDescriptors(64).connections > 0);
});
