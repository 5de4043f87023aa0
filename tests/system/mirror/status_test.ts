/** Follows a mirror through `mirror status`, `/health`, the metrics, the console's API and `topic describe`. */
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { MIRROR_METRICS } from "../../../server/mirror/monitoring/metrics.ts";
import { CONSOLE } from "../../../services/console/mount.ts";
import type { Problem } from "../../../services/host.ts";
import { committedValues, produceValues } from "../../support/client/topic_contents.ts";
import { MirrorPair } from "../../support/mirror/mirror_pair.ts";
import { ScrapedMetrics } from "../../support/scraped_metrics.ts";
import { addTopic } from "../../support/topics.ts";

Deno.test("mirror status: reports the copy, an outage of the source, and writes there after promotion", async () => {
  await using pair = await MirrorPair.start({
    mirrorOptions: { httpAddress: "127.0.0.1:0", mounts: [CONSOLE] },
  });
  const { source, mirror } = pair;
  const url = mirror.node.broker.httpUrl!;
  const get = async (path: string) => await (await fetch(url + path)).json();
  const status = async () => JSON.parse(await mirror.succeed("mirror", "status", "--json"));
  // These two depend on the machine.
  const codes = async (): Promise<string[]> =>
    (await get("/health")).problems.map(({ code }: Problem) => code)
      .filter((code: string) => code !== "overloaded" && code !== "diskFull");
  assertEquals((await status()).source, null);

  await addTopic(source.client, "orders", { partitions: 2 });
  await produceValues(source.client, "orders", ["a", "b"]);
  await pair.startMirror();
  await pair.caughtUp();
  assertEquals(await committedValues(mirror.client, "orders"), ["a", "b"]);
  assertEquals((await status()).topics, [{
    name: "orders",
    state: "mirroring",
    lag: 0,
    reason: null,
  }]);
  assertEquals(await codes(), []);
  const metrics = await ScrapedMetrics.from(url);
  const names = new Set(metrics.values.keys().map((series) => series.split("{")[0]));
  assertEquals(Object.values(MIRROR_METRICS).filter(({ name }) => !names.has(name)), []);
  assertEquals(metrics.value('takhin_mirror_topics{state="mirroring"}'), 1);
  assertEquals((await get("/api/v1/topics")).items[0].mirror.state, "mirroring");
  assertMatch(await mirror.succeed("topic", "describe", "orders"), /mirroring \(read-only\)/);

  await source.stop();
  await until(async () => (await codes()).includes("mirrorSourceUnavailable"));
  await until(async () => (await status()).topics[0].lag === null);
  assertMatch(await (await fetch(`${url}/health/ready`)).text(), /^ready/);

  await mirror.succeed("mirror", "promote", "--all-topics", "--force");
  assertEquals(await codes(), []);
  await source.restart();
  await produceValues(source.client, "orders", ["late"]);
  await until(async () => (await codes()).includes("mirrorSourceWritten"));
  assertMatch((await status()).topics[0].reason, /1 record written after/);
  await mirror.succeed("mirror", "stop");
  await until(async () => (await codes()).length === 0);
});
