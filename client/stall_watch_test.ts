import { assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { ConnectionError } from "../peers/connection.ts";
import { hedge } from "./hedge.ts";
import { RECHECK_MS, STALL_MS, StallWatch } from "./stall_watch.ts";

const never = () => new Promise<never>(() => {});

async function advance(clock: ManualClock, ms: number): Promise<void> {
  clock.advance(ms);
  await new Promise((resolve) => setTimeout(resolve, 0));
}

function newWatch() {
  const clock = new ManualClock();
  const cluster = { live: ["a", "b"], checks: 0, disconnected: [] as string[] };
  const stalls = new StallWatch({
    clock,
    liveBrokers() {
      cluster.checks++;
      return Promise.resolve(cluster.live);
    },
    disconnect: (address) => cluster.disconnected.push(address),
  });
  return { clock, cluster, stalls };
}

Deno.test("stall watch: a long poll that returns in time causes no metadata request", async () => {
  const { clock, cluster, stalls } = newWatch();
  const response = Promise.withResolvers<void>();
  const watched = stalls.watch("a", 10_000, response.promise);
  await advance(clock, 10_000);
  response.resolve();
  await watched;
  await advance(clock, 60_000);
  assertEquals(cluster.checks, 0);
});

Deno.test("stall watch: an overdue request is abandoned only once its broker is fenced", async () => {
  const { clock, cluster, stalls } = newWatch();
  const rejected = assertRejects(() => stalls.watch("a", 0, never()), ConnectionError);
  await advance(clock, STALL_MS);
  assertEquals([cluster.checks, cluster.disconnected], [1, []]);
  cluster.live = ["b"];
  await advance(clock, RECHECK_MS);
  await rejected;
  await advance(clock, 60_000);
  assertEquals([cluster.checks, cluster.disconnected], [2, ["a"]]);
});

Deno.test("hedge: a candidate that hangs or is unreachable is skipped", async () => {
  const clock = new ManualClock();
  const tried: string[] = [];
  const attempt = (name: string) => {
    tried.push(name);
    if (name === "hangs") return never();
    return name === "down" ? Promise.reject(new ConnectionError(name)) : Promise.resolve(name);
  };
  const result = hedge(["hangs", "down", "up", "spare"], attempt, clock, 100);
  await advance(clock, 100);
  assertEquals(await result, "up");
  await advance(clock, 1_000);
  assertEquals(tried, ["hangs", "down", "up"]);
  await assertRejects(() => hedge(["down", "down"], attempt, clock, 100), ConnectionError);
});
