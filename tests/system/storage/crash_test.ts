/**
 * `kill -9` under load: whatever was acknowledged is there once and in order. `deno task compat crash`
 * kills more often.
 */
import { assert } from "../../../lib/testing/assert.ts";
import { killUnderLoad } from "../../support/load/kill_rounds.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";

const KILLS = 8;

Deno.test("after kill -9 under load every acknowledged record is there once and in order", async () => {
  await using folder = await TemporaryFolder.make();
  const counts = await killUnderLoad({ dataFolder: folder.path, kills: KILLS, seed: 4 });
  console.log(`killed under load: ${JSON.stringify(counts)}`);
  for (const [what, count] of Object.entries(counts)) assert(count !== 0, `no ${what}`);
});
