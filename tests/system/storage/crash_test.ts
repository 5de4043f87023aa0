/** `kill -9` under load. `deno task compat crash` runs the same test with more kills. */
import { assert } from "../../../lib/testing/assert.ts";
import { killUnderLoad } from "../../support/load/kill_rounds.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const KILLS = 8;

Deno.test("acknowledged records survive kill -9 under load, exactly once and in order", async () => {
  await using directory = await TemporaryDirectory.create();
  const counts = await killUnderLoad({ dataDirectory: directory.path, kills: KILLS, seed: 4 });
  console.log(`killed under load: ${JSON.stringify(counts)}`);
  for (const [what, count] of Object.entries(counts)) assert(count !== 0, `no ${what}`);
});
