import { assertEquals } from "../testing/assert.ts";
import { seeds } from "../testing/runs.ts";
import { SeededRandom } from "../testing/seeded_random.ts";
import { guardOpIds } from "./op_id_guard.ts";

const { core } = Reflect.get(Deno, Reflect.get(Deno, "internal"));

Deno.test("guardOpIds() installs on this version of Deno", () => {
  assertEquals(guardOpIds(), null);
});

Deno.test("guardOpIds() installs again from a second copy of its module", async () => {
  guardOpIds();
  const copy = await import(`${import.meta.resolve("./op_id_guard.ts")}?copy`);
  assertEquals(copy.guardOpIds(), null);
});

Deno.test("guardOpIds(): no operation gets a pending ID, wherever the counter is", () => {
  guardOpIds();
  const pending: number[] = [];
  const start = core.setUpAsyncStub("start", (id: number) => void pending.push(id));
  const complete = (id: number) => core.__eventLoopTick(id, true, null);
  for (const seed of seeds(20)) {
    const random = new SeededRandom(seed);
    for (let step = 0; step < 100; step++) {
      const idNearWrap = (random.below(64) - 32) & 0x7fffffff;
      if (random.below(3) === 0 && !core.hasPromise(idNearWrap)) {
        core.__setNextPromiseId(idNearWrap);
      }
      assertEquals(start()[core.promiseIdSymbol], pending.at(-1));
      assertEquals(new Set(pending).size, pending.length, `seed ${seed}`);
      if (random.below(3) === 0) pending.splice(random.below(pending.length), 1).forEach(complete);
    }
    pending.splice(0).forEach(complete);
  }
});
