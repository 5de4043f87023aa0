import { alterReassignments } from "../../client/admin/reassignment/execute.ts";
import { writeOperationConfigs } from "../../client/admin/reassignment/operation_configs.ts";
import { deleteTopics } from "../../client/admin/topics.ts";
import { ClusterClient } from "../../client/cluster.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { batchOf, produceBatch } from "../../tests/support/wire_records.ts";
import { ScrapedMetrics } from "../../tests/support/scraped_metrics.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";
import { waitFor } from "../../lib/testing/wait.ts";

const GROUP = "g";

/** Starts two nodes. Topic `a` has one partition on each, and topic `b` is replicated on both. */
async function observedCluster() {
  const cluster = await TestCluster.start(2, () => ({
    "takhin.http.address": "127.0.0.1:0",
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "replica.fetch.max.bytes": "1",
  }));
  const clients = cluster.nodes.map((node) => cluster.connect(node));
  const topic = (name: string, replicas: readonly number[][]) => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
  });
  const { topics } = await clients[0].request(CreateTopics, 7, {
    topics: [topic("a", [[1], [2]]), topic("b", [[1, 2]])],
    timeoutMs: 10_000,
  });
  assertEquals(topics.map(({ errorCode }) => errorCode), [ErrorCode.NONE, ErrorCode.NONE]);
  const produce = (partition: number, name: string, values: string[]) =>
    waitFor(async () => {
      const batch = batchOf(values);
      const response = await produceBatch(clients[partition], name, batch, { partition });
      return response.errorCode === ErrorCode.NONE ? batch.length : null;
    });
  const scrape = (id: number, query = "") =>
    ScrapedMetrics.from(cluster.nodes[id - 1].broker!.httpUrl!, query);
  return { cluster, clients, produce, scrape };
}

Deno.test("metrics: consumer lag includes partitions that have no replica on the coordinator", async () => {
  const { cluster, clients, produce, scrape } = await observedCluster();
  await using _ = cluster;
  await produce(0, "a", ["1", "2", "3"]);
  await produce(1, "a", ["1", "2", "3", "4", "5"]);
  const coordinator = await waitFor(async () => {
    const found = await clients[0].request(FindCoordinator, 2, { key: GROUP, keyType: 0 });
    return found.errorCode === ErrorCode.NONE ? found.nodeId : null;
  });
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, committedOffset: 1 }));
  await waitFor(async () => {
    const { topics } = await clients[coordinator - 1].request(OffsetCommit, 7, {
      groupId: GROUP,
      generationIdOrMemberEpoch: -1,
      topics: [{ name: "a", partitions }],
    });
    return topics[0].partitions.every(({ errorCode }) => errorCode === ErrorCode.NONE) || null;
  });
  const lags = await waitFor(async () => {
    const found = (await scrape(coordinator)).family("kafka_consumergroup_lag");
    // A scrape omits the partitions of a slow leader.
    return Object.keys(found).length === 2 ? found : null;
  });
  const of = (partition: number) => `{consumergroup="${GROUP}",topic="a",partition="${partition}"}`;
  assertEquals(lags, { [of(0)]: 2, [of(1)]: 4 });
});

Deno.test("metrics: the follower counts replication bytes in", async () => {
  const { cluster, produce, scrape } = await observedCluster();
  await using _ = cluster;
  const bytes = await produce(0, "b", ["1", "2", "3"]);
  const name = "kafka_server_brokertopicmetrics_replicationbytesin_total";
  const received = await waitFor(async () => (await scrape(2)).values.get(name) || null);
  assertEquals(received, bytes);
});

Deno.test("metrics: a throttled reassignment has replication lag, but no under-replication or request errors", async () => {
  const { cluster, produce, scrape } = await observedCluster();
  await using _ = cluster;
  using client = new ClusterClient(cluster.clientOptions);
  // A scrape of one family is not cached.
  const family = async (id: number, name: string) =>
    (await scrape(id, `?name[]=${name}`)).family(name);
  const waitForLag = (isExpected: (lag: number) => boolean) =>
    waitFor(async () => {
      const lags = await family(2, "kafka_server_replicafetchermanager_maxlag");
      return isExpected(lags['{clientId="Replica"}']) || null;
    });
  for (let i = 0; i < 10; i++) await produce(0, "a", ["x".repeat(10_000)]);
  await waitForLag((lag) => lag === 0);
  await writeOperationConfigs(client, { throttleBytesPerSecond: 1024 });
  const target = { topic: "a", partition: 0, replicas: [1, 2] };
  assertEquals(await alterReassignments(client, [target]), []);
  await waitForLag((lag) => lag > 0 && lag <= 10);
  assertEquals(await family(1, "kafka_server_replicamanager_underreplicatedpartitions"), { "": 0 });
  const underReplicated = await family(1, "kafka_cluster_partition_underreplicated");
  assertEquals(underReplicated['{topic="a",partition="0"}'], 0);
  await deleteTopics(client, ["a"]);
  await waitForLag((lag) => lag === 0);
  for (const { id } of cluster.nodes) {
    assertEquals(await family(id, "takhin_node_info"), { [`{node_id="${id}"}`]: 1 });
    const errors = Object.keys(await family(id, "kafka_network_requestmetrics_errors_total"));
    assertEquals(errors.filter((each) => /"(Fetch|ApiVersions)",error="(?!NONE)/.test(each)), []);
  }
});
