/** A follower whose log starts later than its leader's, as after an upgrade (ADR 40). */
import { IsrRemovals } from "../../cluster/replication/isr_removals.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ScriptedCluster } from "./clusters/scripted_cluster.ts";
import { overrideMethod } from "./core/overrides.ts";

/** The leader does not expire anything during a test. */
const CONFIG = { "log.initial.task.delay.ms": "3600000" };
const VALUES = ["a", "b", "c"];

/** Restarts node 2 without the first record, and returns its values once it is in the ISR. */
async function rejoin(
  cluster: ScriptedCluster,
  replicas: readonly number[],
  configs: Record<string, string>,
): Promise<string[]> {
  await cluster.createTopic("t", replicas, {
    "message.timestamp.type": "LogAppendTime",
    "segment.ms": "100",
    "min.insync.replicas": "2",
    ...configs,
  });
  for (const value of VALUES) {
    await cluster.produce("t", [value]);
    await cluster.sim.sleep(value === "a" ? 5000 : 300);
  }
  cluster.replicaOn(2, "t")!.log.raiseLogStart(1);
  await cluster.stop(2);
  await cluster.start(2);
  await cluster.inSync("t", replicas);
  return cluster.valuesOn(2, "t");
}

const CASES: readonly (readonly [configs: Record<string, string>, isExpired: boolean])[] = [
  [{ "retention.ms": "1" }, true],
  [{ "retention.ms": "5000" }, true],
  [{ "retention.bytes": "100" }, true],
  [{ "retention.bytes": "1000" }, false],
  [{ "retention.ms": "-1" }, false],
  [{ "retention.ms": "600000" }, false],
];

for (const [configs, isExpired] of CASES) {
  const outcome = isExpired ? "keeps its log" : "replicates it again";
  Deno.test(`late start: with ${JSON.stringify(configs)}, a follower ${outcome}`, () =>
    ScriptedCluster.run(CONFIG, async (cluster) => {
      assertEquals(await rejoin(cluster, [1, 2, 3], configs), VALUES.slice(isExpired ? 1 : 0));
    }));
}

Deno.test("late start: a follower rejoins although an older controller keeps it in the ELR", async () => {
  const reject = (): Promise<boolean> => Promise.resolve(false);
  const undo = overrideMethod(IsrRemovals.prototype, (self) => self.request, () => reject)();
  try {
    await ScriptedCluster.run(CONFIG, async (cluster) => {
      assertEquals(await rejoin(cluster, [1, 2], {}), ["b", "c"]);
    });
  } finally {
    undo();
  }
});
