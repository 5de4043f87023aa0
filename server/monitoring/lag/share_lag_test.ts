import { alterShareOffsets } from "../../../client/admin/share_groups.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { job, QUICK_GROUPS } from "../../../tests/support/group_fixtures.ts";
import { ScrapedMetrics } from "../../../tests/support/scraped_metrics.ts";
import { TestBroker } from "../../../tests/support/test_broker.ts";
import { TestCluster } from "../../../tests/support/test_cluster.ts";
import { addTopic, produceRecords } from "../../../tests/support/topics.ts";

const CONFIGS = { ...QUICK_GROUPS, "takhin.http.address": "127.0.0.1:0" };
const LAG_SUM = "kafka_consumergroup_lag_sum";
const UNKNOWN = "takhin_consumergroup_lag_unknown_partitions";
const WORKERS = '{consumergroup="workers",topic="jobs"}';

/** With this many, each of two share coordinators is almost certain to have one. */
const PARTITIONS = 24;

Deno.test("share lag: one node reports the whole sum, and omits it while a share coordinator is down", async () => {
  await using cluster = await TestCluster.start(3, () => CONFIGS);
  const [first, second] = cluster.nodes;
  using client = first.broker!.serviceHost.internalClient("test");
  const topic = (name: string, brokers: readonly number[]) => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: brokers.map((id, partitionIndex) => ({ partitionIndex, brokerIds: [id] })),
  });
  const { topics } = await client.request(CreateTopics, {
    topics: [
      topic("__consumer_offsets", [1]),
      topic("__share_group_state", [1, 2]),
      topic("jobs", new Array(PARTITIONS).fill(1)),
    ],
    timeoutMs: 60_000,
  });
  assertEquals(topics.filter(({ errorCode }) => errorCode !== ErrorCode.NONE), []);
  const offsets = Array.from(
    { length: PARTITIONS },
    (_, partition) => ({ topic: "jobs", partition, offset: 0 }),
  );
  for (const { partition } of offsets) await produceRecords(client, "jobs", [job(0)], partition);
  assertEquals(await alterShareOffsets(client, "workers", offsets), []);
  const scrape = (node = first) => ScrapedMetrics.from(node.broker!.httpUrl!);
  // A scrape does not wait long for a slow share coordinator.
  assertEquals(await waitFor(async () => (await scrape()).family(LAG_SUM)[WORKERS] ?? null), 24);
  assertEquals((await scrape(second)).family(LAG_SUM), {});

  await second.broker!.close();
  second.broker = null;
  const partial = await waitFor(async () => {
    const metrics = await scrape();
    return metrics.family(UNKNOWN)[WORKERS] < PARTITIONS ? metrics : null;
  });
  assertEquals(partial.family(LAG_SUM), {});
  const known = Object.keys(partial.family("kafka_consumergroup_lag")).length;
  assertEquals(known + partial.family(UNKNOWN)[WORKERS], PARTITIONS);
});

Deno.test("share lag: it omits deleted records, and the position of a dead-letter replay", async () => {
  await using node = await TestBroker.start(CONFIGS);
  using client = node.broker.serviceHost.internalClient("test");
  await addTopic(client, "jobs");
  await produceRecords(client, "jobs", [job(0), job(1), job(2)], 0);
  for (const groupId of ["workers", "workers.takhin-replay"]) {
    await alterShareOffsets(client, groupId, [{ topic: "jobs", partition: 0, offset: 0 }]);
  }
  await client.sendToLeader("jobs", 0, DeleteRecords, {
    topics: [{ name: "jobs", partitions: [{ partitionIndex: 0, offset: 2 }] }],
    timeoutMs: 60_000,
  });
  const sums = await waitFor(async () => {
    const found = (await ScrapedMetrics.from(node.broker.httpUrl!)).family(LAG_SUM);
    return WORKERS in found ? found : null;
  });
  assertEquals(sums, { [WORKERS]: 1 });
});
