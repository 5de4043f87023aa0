/** `CDC_RUNS` and `CDC_SEED` select the histories. With `CDC_WORKERS=processes`, kills are real. */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { IS_FULL_SIZE, seedsOf } from "../../../../lib/testing/runs.ts";
import { ConnectNode } from "../../../support/connect/connect_node.ts";
import { PostgresServer, postgresTest } from "../../../support/connect/postgres.ts";
import { SMALL_INTERNAL_TOPICS } from "../../../support/connect/task_fixture.ts";
import { ROLE_SQL } from "./guide.ts";
import { runHistory } from "./history.ts";
import { InlineWorkers } from "./inline_workers.ts";
import { ACTIONS } from "./migrations.ts";

const USES_PROCESSES = Deno.env.get("CDC_WORKERS") === "processes";

const CONCURRENT_HISTORIES = USES_PROCESSES ? 3 : 6;
/** The topics of earlier histories slow down the metadata requests of later ones. */
const HISTORIES_PER_NODE = 50;

const NODE_CONFIGS = {
  ...SMALL_INTERNAL_TOPICS,
  // An inline worker reports the memory of the whole test process.
  "takhin.connect.worker.memory.bytes": String(2 ** 34),
};

/** Returns the seeds that failed. */
async function runOnNewServers(seeds: number[]): Promise<number[]> {
  using workers = USES_PROCESSES ? null : new InlineWorkers();
  await using postgres = await PostgresServer.start({
    files: { "pg_hba.conf": "host all all 127.0.0.1/32 trust" },
  });
  await using node = await ConnectNode.start(NODE_CONFIGS);
  await using admin = await postgres.connect();
  await admin.query(ROLE_SQL);
  const remaining = seeds.values();
  const failed: number[] = [];
  await Promise.all(Array.from({ length: CONCURRENT_HISTORIES }, async () => {
    for (const seed of remaining) {
      try {
        const outcome = await runHistory({ node, postgres, workers }, seed);
        console.log(`history ${seed} passed: ${JSON.stringify(outcome)}`);
      } catch (error) {
        console.error(`history ${seed} failed:`, error);
        failed.push(seed);
      }
    }
  }));
  return failed;
}

Deno.test("CDC histories: no action is allowed after a migration that the manual calls automatic", async () => {
  const manual = new URL("../../../../docs/connect/postgres-source.md", import.meta.url);
  const lines = (await Deno.readTextFile(manual)).split("\n");
  for (const { row, code } of ACTIONS.values()) {
    const line = lines.find((each) => each.startsWith(`| ${row}`)) ?? "no such row";
    assert(line.includes(code) && !line.includes("Automatic"), `${row}: ${line}`);
  }
});

postgresTest(
  "CDC pipeline: after random writes, migrations, pauses and kills, the tables become equal with no more stops, alarms and actions than the manual allows",
  async () => {
    const seeds = seedsOf("CDC", IS_FULL_SIZE ? 10 : 2);
    const failed: number[] = [];
    while (seeds.length > 0) {
      failed.push(...await runOnNewServers(seeds.splice(0, HISTORIES_PER_NODE)));
    }
    assertEquals(failed, []);
  },
);
