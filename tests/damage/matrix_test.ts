/** A sample of the damage matrix. DAMAGE_RUNS is a number of trials or `all`; DAMAGE_SEED selects them. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { IS_FULL_SIZE, scaled } from "../../lib/testing/runs.ts";
import { Matrix } from "./matrix.ts";

const RUNS = Deno.env.get("DAMAGE_RUNS") ?? (IS_FULL_SIZE ? "all" : `${scaled(16)}`);
const SEED = Number(Deno.env.get("DAMAGE_SEED") ?? 1);

Deno.test("damage matrix: three nodes repair a damaged file, and a single node reports it", async () => {
  const matrix = new Matrix(SEED);
  const rows = await matrix.rows();
  const sample = RUNS === "all" ? rows : rows.slice(0, Number(RUNS));
  assert(sample.length > 0, `DAMAGE_RUNS=${RUNS} selects no trial; set a number or "all"`);
  const failures: string[] = [];
  for (const row of sample) {
    for (const { name, outcome, detail } of await matrix.run(row)) {
      if (outcome === "failed") failures.push(`${name}: ${detail}`);
    }
  }
  const replay = `deno run -A tests/damage/main.ts CELL --seed ${SEED} --logs`;
  assertEquals(failures.length, 0, `replay with \`${replay}\`:\n${failures.join("\n")}`);
});
