/** The HTTP APIs of three nodes: each reports the same cluster state, and their metrics add up. */
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { addTopic, produceToLeader } from "../../support/topics.ts";
import { batchOf } from "../../support/wire_records.ts";
import { ScrapedMetrics } from "../../support/scraped_metrics.ts";
import { run } from "../../../cli/testing/run.ts";
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import { fetchRecords } from "../../support/fetch_records.ts";
import type { Cluster as Overview } from "../../../services/console/api/cluster.ts";
import type { TopicDetails } from "../../../services/console/api/topics.ts";
import { LiveClient } from "../../../services/console/live/testing/live_client.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { type Cluster, startCluster } from "../../../mod.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";

const HTTP = { "takhin.http.address": "127.0.0.1:0" };

/** Returns the HTTP address from the node's latest start. */
async function httpUrl(logger: LogRecorder, node: number): Promise<string> {
  return await waitFor(
    () => {
      const line = logger.of("listening for HTTP").findLast(({ fields }) => fields.node === node);
      if (line !== undefined) return String(line.fields.address);
    },
    `the HTTP address of node ${node}`,
    { intervalMs: 20 },
  );
}

class Fixture implements AsyncDisposable {
  readonly client: ClusterClient;

  private constructor(readonly cluster: Cluster, readonly urls: readonly string[]) {
    this.client = new ClusterClient({ bootstrapServers: cluster.bootstrapServers });
  }

  static async start(configs: Record<string, string> = {}): Promise<Fixture> {
    const logger = new LogRecorder();
    const cluster = await startCluster({
      config: { ...HTTP, "log.retention.ms": "-1", ...configs },
      logger,
    });
    return new Fixture(
      cluster,
      await Promise.all(cluster.nodeIds.map((id) => httpUrl(logger, id))),
    );
  }

  /**
   * Creates a topic with these replica assignments. The first replica of each partition is its
   * leader.
   */
  async createTopic(name: string, replicas: readonly (readonly number[])[]): Promise<void> {
    await addTopic(this.client, name, { replicas });
  }

  /** Produces a batch in one request. */
  async produce(topic: string, index: number, records: Uint8Array): Promise<void> {
    await produceToLeader(this.client, topic, index, records);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.cluster.close();
  }
}

async function json(url: string, path: string, body?: unknown) {
  const headers = { "content-type": "application/json" };
  const init = body === undefined ? {} : { method: "POST", headers, body: JSON.stringify(body) };
  const response = await fetch(`${url}/api/v1${path}`, init);
  const result = await response.json();
  if (!response.ok) throw new Error(`${path}: ${JSON.stringify(result)}`);
  return result;
}

Deno.test("three nodes: the metrics add up to exactly the bytes that clients produced and fetched", async () => {
  await using fixture = await Fixture.start();
  await fixture.createTopic("t", [[1, 2, 3], [2, 3, 1], [3, 1, 2]]);
  const sent = { records: 0, bytes: 0, requests: 0 };
  for (let i = 1; i <= 12; i++) {
    const batch = batchOf(Array.from({ length: i }, (_, n) => "x".repeat(n)));
    await fixture.produce("t", i % 3, batch);
    sent.records += i;
    sent.bytes += batch.length;
    sent.requests++;
  }
  let read = 0;
  for (const partition of [0, 1, 2]) {
    read += (await fetchRecords(fixture.client, "t", partition, 0)).records.length;
  }
  assertEquals(read, sent.records);
  const scraped = await Promise.all(fixture.urls.map((url) => ScrapedMetrics.from(url)));
  const sum = (series: string) =>
    scraped.reduce((total, { values }) => total + (values.get(series) ?? 0), 0);
  const traffic = (name: string) => sum(`kafka_server_brokertopicmetrics_${name}_total{topic="t"}`);
  assertEquals(traffic("messagesin"), sent.records, "replicated records are not counted");
  assertEquals(traffic("bytesin"), sent.bytes);
  assertEquals(traffic("bytesout"), sent.bytes, "replication traffic is not counted");
  assertEquals(traffic("totalproducerequests"), sent.requests);
  assertEquals(
    sum('kafka_network_requestmetrics_errors_total{request="Produce",error="NONE"}'),
    sent.requests,
  );
  const ends = [0, 1, 2].map((partition) =>
    sum(`kafka_topic_partition_current_offset{topic="t",partition="${partition}"}`)
  );
  assertEquals(
    ends.reduce((total, end) => total + end, 0),
    sent.records,
    "only leaders report offsets",
  );
});

Deno.test("three nodes: a node that leads no partition serves the same data as the others", async () => {
  await using fixture = await Fixture.start();
  await fixture.createTopic("t", [[1, 2], [2, 1]]);
  await fixture.createTopic("live", [[1, 2]]);
  for (const partition of [0, 1]) await fixture.produce("t", partition, batchOf(["a", "b", "c"]));
  await fixture.client.withRetries(async () => {
    const committed = [{ topic: "t", partition: 0, offset: 1 }];
    const [failed] = await commitOffsets(fixture.client, "g", committed);
    if (failed !== undefined) requireNoError(failed.errorCode);
  });
  for (const [i, url] of fixture.urls.entries()) {
    const [topic] = (await json(url, "/topics?q=t")).items;
    assertEquals([topic.name, topic.records, topic.groups], ["t", 6, 1]);
    const [group] = (await json(url, "/groups")).items;
    assertEquals([group.groupId, group.lag], ["g", 2]);
    assertEquals((await json(url, "/groups/g")).partitions[0].end, "3");
    assertEquals((await json(url, "/topics/t/records")).items.length, 6);
    const { id } = await json(url, "/topics/t/searches", { text: "b" });
    const search = await waitFor(async () => {
      const status = await json(url, `/searches/${id}`);
      return status.state === "done" ? status : null;
    }, "the search to end");
    assertEquals(search.items.length, 2);
    const { nodes } = await json(url, "/cluster");
    assertEquals(nodes.map(({ state }: { state: string }) => state), Array(3).fill("serving"));

    await using live = await LiveClient.connect(url);
    live.send({ subscribe: "records:live" });
    await live.next("records");
    await fixture.produce("live", 0, batchOf([`live ${i}`]));
    const [{ items: [record] }] = await live.records(1);
    assertEquals(record.value?.data, `live ${i}`);
  }
});

Deno.test("three nodes: a node reports the clients and problems of the whole cluster", async () => {
  await using fixture = await Fixture.start();
  await fixture.createTopic("t", [[1, 2, 3], [2, 3, 1]]);
  const batch = batchOf(["a"]);
  for (const partition of [0, 1]) await fixture.produce("t", partition, batch);
  const [url] = fixture.urls.slice(-1);
  const { items: [producer], missingNodes } = await json(url, "/clients?sort=produced");
  assertEquals([producer.produced, missingNodes], [{ bytes: 2 * batch.length, topics: ["t"] }, []]);
  assertEquals(producer.nodeIds.slice(0, 2), [1, 2]);
  const nodesIn = async (query: string) => (await json(url, `/clients?q=node-1${query}`)).total;
  assertEquals([await nodesIn(""), await nodesIn("&internal=true") > 0], [0, true]);
  assertEquals((await json(url, "/history")).missingNodes, []);
  await fixture.cluster.kill(2);
  const expected = ["nodeAway 2", "underReplicated 1"];
  await waitUntil(
    async () => {
      const { problems }: Pick<Overview, "problems"> = await json(url, "/cluster");
      const reported = problems.map(({ code, nodeId }) => `${code} ${nodeId}`);
      return expected.every((each) => reported.includes(each));
    },
    `the problems ${expected}`,
    { intervalMs: 20 },
  );
});

Deno.test("three nodes: remote sizes come from all leaders, and are unknown without one", async () => {
  await using fixture = await Fixture.start({
    "remote.log.storage.system.enable": "true",
    "remote.log.manager.task.interval.ms": "50",
    "takhin.remote.new.topics": "true",
    "takhin.remote.lag.ms": "1",
    "log.retention.ms": "-1",
  });
  await fixture.createTopic("t", [[1], [2]]);
  const batch = batchOf(["a"]);
  for (const partition of [0, 1]) await fixture.produce("t", partition, batch);
  const url = fixture.urls[2];
  await waitUntil(
    async () => (await json(url, "/cluster")).tiering.remoteBytes === 2 * batch.length,
    "the uploads",
    { intervalMs: 20 },
  );
  await fixture.cluster.kill(2);
  const topic: TopicDetails = await waitFor(async () => {
    const found = await json(url, "/topics/t");
    if (found.partitionDetails[0].tiering.tieredEnd !== null) return found;
  }, "the report of node 1");
  assertEquals(topic.tiering!.remoteBytes, null);
  assertEquals(topic.partitionDetails.map(({ tiering }) => tiering!.tieredEnd), ["1", null]);
});

Deno.test("three nodes: a node without a quorum accepts API keys and reports its health", async () => {
  const logger = new LogRecorder();
  const config = {
    ...HTTP,
    "takhin.http.auth": "required",
    "connection.failed.authentication.delay.ms": "0",
  };
  await using cluster = await startCluster({ config, logger });
  const takhin = async (...command: string[]) => {
    const { code, out, err } = await run(...command, "-b", cluster.bootstrapServers);
    assertEquals(code, 0, err);
    return out.trim();
  };
  const revoked = await takhin("api-key", "create", "old", "--role", "view");
  const key = await takhin("api-key", "create", "monitor", "--role", "view");
  await takhin("api-key", "revoke", "old");
  // Node 1 can only store the keys that it has replicated.
  await takhin("cluster", "wait", "1");
  await Promise.all([2, 3].map((id) => cluster.kill(id)));
  await cluster.kill(1);
  logger.lines.length = 0;
  const started = cluster.start(1);
  const url = await httpUrl(logger, 1);
  const get = async (apiKey: string, path: string) => {
    const response = await fetch(url + path, { headers: { authorization: `Bearer ${apiKey}` } });
    return [response.status, await response.text()] as const;
  };
  const [status, text] = await get(key, "/health");
  assertEquals([status, JSON.parse(text).state], [200, "starting"]);
  assertEquals((await get(key, "/metrics"))[0], 200);
  assertEquals((await get(revoked, "/health"))[0], 401);
  await cluster.start(2);
  await started;
});
