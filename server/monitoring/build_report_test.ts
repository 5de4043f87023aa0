import { readNodeReport } from "../../client/admin/node_report.ts";
import { COMMIT } from "../../lib/commit.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { VERSION } from "../../lib/version.ts";
import { ScrapedMetrics } from "../../tests/support/scraped_metrics.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";

Deno.test("the commit is in /health and the metrics, and in the report of a node without HTTP", async () => {
  await using cluster = await TestCluster.start(
    2,
    (id): Record<string, string> => id === 1 ? { "takhin.http.address": "127.0.0.1:0" } : {},
  );
  const broker = cluster.nodes[0].broker!;
  const build = { version: VERSION, commit: COMMIT };
  const { version, commit } = await (await fetch(`${broker.httpUrl}/health`)).json();
  assertEquals({ version, commit }, build);

  const metrics = await ScrapedMetrics.from(broker.httpUrl!);
  assertEquals(metrics.value(`takhin_build_info{version="${VERSION}"}`), 1);
  assertEquals(metrics.value(`takhin_commit_info{commit="${COMMIT ?? "unknown"}"}`), 1);

  using client = broker.serviceHost.internalClient("test");
  const other = (await client.nodes()).find(({ id }) => id === 2)!;
  assertEquals(await readNodeReport(client, other, "build"), build);
});
