/** An unavailable partition or coordinator is never reported as empty. */
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import type { LiveRecords } from "../../../services/console/api/live.ts";
import type { Records } from "../../../services/console/api/records.ts";
import type { Topics } from "../../../services/console/api/topics.ts";
import { LiveClient } from "../../../services/console/live/testing/live_client.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { COMMITTED, OutageCluster, produce, RECORDS_PER_PARTITION } from "./cluster.ts";
import {
  commandProbes,
  consoleProbes,
  type Probe,
  proxyAndMetricProbes,
  request,
} from "./probes.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { until, waitUntil } from "../../../lib/testing/wait.ts";

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;

/** Reduces `actual` to the fields that `expected` has. */
function selected(actual: unknown, expected: unknown): unknown {
  if (!isObject(actual) || !isObject(expected)) return actual;
  if (Array.isArray(actual)) return actual.map((item, i) => selected(item, expected[i]));
  return Object.fromEntries(
    Object.keys(expected).map((key) => [key, selected(actual[key], expected[key])]),
  );
}

async function runProbes(cluster: OutageCluster, down: readonly number[]): Promise<void> {
  const mismatches: string[] = [];
  const check = async ([name, read, expected]: Probe) => {
    const result = await read().catch(String);
    const [actual, wanted] = [selected(result, expected), expected].map((each) =>
      JSON.stringify(each)
    );
    if (actual !== wanted) {
      mismatches.push(`${name}: expected ${wanted}, got ${JSON.stringify(result).slice(0, 1_000)}`);
    }
  };
  const overHttp = [...consoleProbes(cluster, down), ...proxyAndMetricProbes(cluster)]
    .map(check);
  for (const probe of commandProbes(cluster, down)) await check(probe);
  await Promise.all(overHttp);
  assertEquals(mismatches, []);
  using client = cluster.nodes.get(1)!.client();
  const committed = await committedOffsets(client, cluster.groups.billing);
  assertEquals([...committed.values()].map(({ offset }) => offset), [
    COMMITTED,
    COMMITTED,
    COMMITTED,
  ]);
}

async function awaitUnavailable(tail: LiveClient, unavailable: readonly number[]): Promise<void> {
  await waitUntil(
    async () =>
      (await tail.next<LiveRecords>("records")).unavailablePartitions.join() === unavailable.join(),
    `the tail to report unavailable partitions [${unavailable}]`,
  );
}

Deno.test("outage: no API or command reports an unavailable partition or coordinator as empty", async (t) => {
  await using directory = await TemporaryDirectory.create();
  await using cluster = await OutageCluster.start(directory.path);
  const api = `${cluster.url}/api/v1`;
  const pageOf = (query: string): Promise<Records> =>
    request(`${api}/topics/orders/records?${query}`);
  const third = cluster.nodes.get(3)!;
  await using tail = await LiveClient.connect(cluster.url);
  tail.send({ subscribe: "records:orders" });
  await awaitUnavailable(tail, []);

  Deno.kill(third.pid, "SIGSTOP");
  const firstPages = Promise.all(["from=newest", "from=oldest", "offset=0", "time=0"].map(pageOf));
  await t.step("a leader hangs", () => runProbes(cluster, [3]));
  await awaitUnavailable(tail, [2]);
  const cursors = (await firstPages).map(({ next }) => next);
  Deno.kill(third.pid, "SIGCONT");
  await awaitUnavailable(tail, []);

  await t.step("cursors and the live tail resume in a partition that is back", async () => {
    for (const cursor of cursors) {
      const { items, isAtEnd, unavailablePartitions } = await pageOf(`after=${cursor}`);
      assertEquals(items.map(({ partition }) => partition), Array(RECORDS_PER_PARTITION).fill(2));
      assertEquals({ isAtEnd, unavailablePartitions }, {
        isAtEnd: true,
        unavailablePartitions: [],
      });
    }
    using client = third.client();
    await produce(client, "orders", 2, 1);
    const { items: [record] } = (await tail.records(1)).at(-1)!;
    assertEquals([record.partition, record.offset], [2, String(RECORDS_PER_PARTITION)]);
  });

  await until(async () => (await request(`${api}/availability`)).hasController);
  await third.stop();
  await until(async () => (await request(`${api}/topics/lost`)).withoutLeader === 1);
  await t.step("a broker is fenced", () => runProbes(cluster, [3]));
  await t.step("offline topics can be listed, and their data loss is a lower bound", async () => {
    const { items }: Topics = await request(`${api}/topics?health=offline`);
    assertEquals(items.map(({ name }) => name).filter((name) => name[0] !== "_"), [
      "lost",
      "orders",
    ]);
    const { dataLoss: [loss] } = await request(`${api}/topics/orders?dryRun=true`, "PATCH", {
      configs: { "retention.ms": "0" },
    });
    assertEquals([loss.records, loss.isComplete], [2 * RECORDS_PER_PARTITION, false]);
  });

  await cluster.nodes.get(2)!.kill();
  await until(async () => !(await request(`${api}/availability`)).hasController);
  await t.step(
    "a second broker is killed, and the quorum is lost",
    () => runProbes(cluster, [2, 3]),
  );
});
