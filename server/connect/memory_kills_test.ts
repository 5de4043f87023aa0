import { assertEquals } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { hasFailed, recentKills, workerGroup } from "./memory_kills.ts";

Deno.test("memory kills: of the tasks that share a worker, only the leaking one fails", () => {
  const taskIds = fc.uniqueArray(fc.nat(255), { minLength: 1, maxLength: 20 });
  fc.assert(fc.property(taskIds, (ids) => {
    const tasks = ids.map((id) => ({ id, kills: 0 }));
    const groupOf = ({ id, kills }: typeof tasks[number]) => workerGroup(id, kills);
    let failed: number[] = [];
    for (let round = 0; round < 9 && failed.length === 0; round++) {
      const sharing = tasks.filter((task) => groupOf(task) === groupOf(tasks[0]));
      for (const task of sharing) task.kills++;
      failed = sharing.filter(({ kills }) => hasFailed(kills, sharing.length)).map(({ id }) => id);
    }
    assertEquals(failed, [ids[0]]);
  }));
});

Deno.test("memory kills: a kill counts for an hour", () => {
  assertEquals(recentKills([0, 1], 3_600_000), [1]);
});
