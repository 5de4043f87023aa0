/** The delayed jobs that a release left pending (`scenario.ts`) keep their due times, IDs, keys and headers. */
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../../support/temporary_directory.ts";
import { unpackFiles } from "../recorded_files.ts";
import { type PendingJobs, withQueue, workUntil, YEAR_MS } from "./scenario.ts";

/** The nearest jobs are due after 102 and 205 minutes, and the later ones must change their level by now. */
const FIRST_START_MS = 150 * 60_000;

for (const release of ["bfe3d68", "70da33e", "e2230da"]) {
  Deno.test(`release ${release}: each of its delayed jobs runs once, and not early`, async () => {
    await using directory = await TemporaryDirectory.create();
    await unpackFiles(`${release}/delayed_jobs.json.gz`, directory);
    const { addedMs, jobs }: PendingJobs = JSON.parse(
      await Deno.readTextFile(directory.join("expected.json")),
    );
    let pending = jobs;
    for (const elapsedMs of [FIRST_START_MS, 2 * YEAR_MS]) {
      await withQueue(directory, addedMs + elapsedMs, async (queue) => {
        assertEquals((await queue.counts()).delayed, pending.length);
        const due = pending.filter(({ data }) => data <= elapsedMs);
        pending = pending.slice(due.length);
        assertEquals(await workUntil(queue, pending.length), due);
      });
    }
  });
}
