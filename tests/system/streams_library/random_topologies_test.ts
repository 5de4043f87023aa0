import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { timingHazards } from "../../../sdk/streams/time/timing_hazards.ts";
import { generateDeployedCase } from "../../compat/streams_library/deployed/generator.ts";
import { runCase, startTakhin } from "../../compat/streams_library/deployed/run_case.ts";

/** They include outer joins, chained windows, table joins, and crashes in a commit. */
const SEEDS = [2, 4, 12, 22, 60];

Deno.test("streams: random topologies on the real runtime equal the test driver", async (t) => {
  await using node = await startTakhin();
  const runs = SEEDS.map((seed) => runCase(seed, node.port));
  await Promise.allSettled(runs);
  for (const [i, run] of runs.entries()) {
    await t.step(`seed ${SEEDS[i]}`, async () => {
      assert((await run).expectations.some(({ rows }) => rows.length > 0));
    });
  }
});

Deno.test("streams: a random window or join that is not compared because of timing has a warning", () => {
  const racing = Array.from({ length: 200 }, (_, seed) => generateDeployedCase(seed, "app"))
    .flatMap(({ rejected }) => rejected)
    .filter(({ violation }) =>
      violation!.reason === "racing" && /Join|window/.test(violation!.step.op)
    );
  assert(racing.length > 20);
  assertEquals(
    racing.filter(({ order }) => timingHazards(order).length === 0).map(({ violation }) =>
      violation
    ),
    [],
  );
});
