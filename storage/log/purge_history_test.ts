import { assertEquals } from "../../lib/testing/assert.ts";
import { Purges } from "./purges.ts";

Deno.test("purges: each change is stored with a new generation, and a replacement with a new lineage", () => {
  const stored: number[][] = [];
  const create = () => {
    const purges: Purges = new Purges(
      5,
      () => stored.push([purges.endOffset, purges.generation, purges.lineage]),
    );
    return purges;
  };
  const purges = create();
  purges.record(3);
  purges.onReplaced(8);
  create().copyFrom(purges);
  purges.onEmptied();
  assertEquals(stored, [[5, 1, 0], [8, 2, 1], [8, 2, 1], [0, 3, 2]]);
});
