/** Tiered storage in metrics, health checks and the console's API. */
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import { readPartition } from "../../support/records.ts";
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { TIERING_METRICS } from "../../../server/monitoring/families/tiering.ts";
import { ScrapedMetrics } from "../../support/scraped_metrics.ts";
import { REMOTE_RECORDS, TieredNode, TOPIC } from "./fixture.ts";

const PREFIX = "kafka_server_brokertopicmetrics_";

/** A scrape that selects names is not cached. */
const scrape = ({ url }: TieredNode) =>
  ScrapedMetrics.from(url, `?${TIERING_METRICS.map(({ name }) => `name[]=${name}`).join("&")}`);

Deno.test("tiered topic: metrics and the console report sizes, lag and requests", async () => {
  await using node = await TieredNode.start();
  const get = async (path: string) => (await node.api.request("GET", path)).body;
  using client = node.api.client();
  await readPartition(client, TOPIC, 0, 0);
  const topic = await waitFor(async () => {
    const found = await get(`/topics/${TOPIC}`);
    if (found.tiering.uploadLagBytes > 0 && found.tiering.uploadLagSeconds > 0) return found;
  }, "the upload lag");
  const { remoteBytes, storedBytes, uploadLagBytes } = topic.tiering;
  assert(remoteBytes > 0 && storedBytes > 0);
  assertEquals(uploadLagBytes, topic.bytes);
  const { localStart, tieredEnd } = topic.partitionDetails[0].tiering;
  assertEquals([localStart, tieredEnd], [`${REMOTE_RECORDS}`, `${REMOTE_RECORDS}`]);
  assertEquals((await get("/topics")).items[0].tiering.remoteBytes, remoteBytes);
  const { tiering } = await get("/cluster");
  assertEquals([tiering.remoteBytes, tiering.missingNodes], [remoteBytes, []]);
  assert(tiering.requests.some(({ method }: { method: string }) => method === "PUT"));

  const metrics = await scrape(node);
  assertEquals(
    TIERING_METRICS.filter(({ name }) => Object.keys(metrics.family(name)).length === 0),
    [],
  );
  const both = (value: number) => ({ "": value, [`{topic="${TOPIC}"}`]: value });
  assertEquals(metrics.family(`${PREFIX}remotelogsizebytes`), both(remoteBytes));
  assertEquals(metrics.family(`${PREFIX}remotefetchbytes_total`), both(remoteBytes));
  assertEquals(metrics.family(`${PREFIX}remotecopylagbytes`), both(uploadLagBytes));
  assertEquals(metrics.family("takhin_remote_stored_bytes"), both(storedBytes));
  assertEquals(metrics.value("takhin_remote_cache_bytes"), remoteBytes);
  assert(metrics.value('takhin_remote_requests_total{method="GET",status="206"}') > 0);

  await node.api.request("DELETE", `/topics/${TOPIC}`);
  assertEquals((await scrape(node)).family(`${PREFIX}remotefetchbytes_total`), { "": remoteBytes });
});

Deno.test("time lag: a scrape reports the wait for a remote record without reading it", async () => {
  await using node = await TieredNode.start();
  // An upload reads the footer of the previous object if that has been evicted already.
  const earlierRequests = node.store.requests.length;
  using client = node.api.client();
  for (const [group, offset] of [["remote", 1], ["local", REMOTE_RECORDS]] as const) {
    await commitOffsets(client, group, [{ topic: TOPIC, partition: 0, offset }]);
  }
  const metrics = await ScrapedMetrics.from(node.url);
  const groups = (name: string) =>
    Object.keys(metrics.family(`takhin_consumergroup_${name}_seconds`)).map((each) =>
      each.split('"')[1]
    ).sort();
  assertEquals([groups("lag"), groups("wait")], [["local"], ["local", "remote"]]);
  assertEquals(node.store.requests.slice(earlierRequests).filter(({ range }) => range), []);
  await waitUntil(async () =>
    (await node.api.request("GET", "/groups/remote")).body.lagSeconds > 0
  );
});

Deno.test("store outage: /health has the cause, sizes are unknown, and probes pass", async () => {
  await using node = await TieredNode.start();
  assertEquals(await node.problems(), []);
  node.store.isDown = true;
  await node.api.node.restart();
  const { problem } = await node.waitForProblem("remoteStoreUnavailable");
  assertMatch(problem, /^The object store is unavailable\. Cause: .+ \(injected fault\)$/);
  const gauge = 'takhin_health_problem{code="remoteStoreUnavailable"}';
  assertEquals((await ScrapedMetrics.from(node.url)).value(gauge), 1);
  for (const probe of ["live", "ready"]) {
    const response = await fetch(`${node.url}/health/${probe}`);
    assertEquals(response.status, 200, await response.text());
  }
  const { body: { tiering, problems } } = await node.api.request("GET", "/cluster");
  assertEquals([tiering.remoteBytes, tiering.uploadLagBytes], [null, null]);
  assert(problems.some(({ code }: { code: string }) => code === "remoteStoreUnavailable"));
  const metrics = await scrape(node);
  assertEquals(metrics.family(`${PREFIX}remotelogsizebytes`), {});
  assertEquals(metrics.value("takhin_remote_unknown_partitions"), 1);
  assert(metrics.value("takhin_remote_failing_operations") > 0);

  node.store.isDown = false;
  node.store.intercept = () => ({ failBefore: "misconfigured" });
  await node.waitForProblem("remoteStoreMisconfigured");
  node.store.intercept = null;
  await waitUntil(async () => (await node.problems()).length === 0, "the recovery");
});

Deno.test("slow store: /health reports uploads that exceed takhin.remote.lag.ms", async () => {
  await using node = await TieredNode.start();
  const upload = node.store.hold(({ method, key }) => method === "PUT" && key.endsWith(".data"));
  await node.configure({ "takhin.remote.lag.ms": "1" });
  const { problem } = await node.waitForProblem("uploadsLate");
  assertEquals(problem, "Uploads of 1 partition (orders-0) are later than takhin.remote.lag.ms.");
  assertEquals((await scrape(node)).value("takhin_remote_overdue_partitions"), 1);
  upload.release();
  await waitUntil(async () => (await node.problems()).length === 0, "the upload");
});
