import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { ShareGroupHeartbeat } from "../../protocol/messages/76_share_group_heartbeat.ts";
import { StreamsGroupHeartbeat } from "../../protocol/messages/88_streams_group_heartbeat.ts";
import { joinFields, topologyOf } from "../../coordinator/group/streams/testing/topologies.ts";
import {
  batchOf,
  fetchPartitions,
  NAMED_VERSION,
  produceBatch,
} from "../../tests/support/wire_records.ts";
import { ScrapedMetrics } from "../../tests/support/scraped_metrics.ts";
import { type Configs, createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

const HTTP = { "takhin.http.address": "127.0.0.1:0" };

async function observedNode(configs: Configs = {}) {
  const node = await TestBroker.start({ ...HTTP, "offsets.topic.num.partitions": "1", ...configs });
  const client = await node.connect();
  const scrape = (query?: string) => ScrapedMetrics.from(node.broker.httpUrl!, query);
  return { node, client, scrape, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

/** Commits offsets by partition of topic `a`, for a group without members. */
async function commit(client: WireClient, groupId: string, offsets: readonly number[]) {
  await waitUntil(async () => {
    const { errorCode } = await client.request(FindCoordinator, 2, { key: groupId, keyType: 0 });
    return errorCode === ErrorCode.NONE;
  }, "the group coordinator");
  const partitions = offsets.map((committedOffset, partitionIndex) => ({
    partitionIndex,
    committedOffset,
  }));
  await waitUntil(async () => {
    const { topics } = await client.request(OffsetCommit, 7, {
      groupId,
      generationIdOrMemberEpoch: -1,
      topics: [{ name: "a", partitions }],
    });
    const codes = topics[0].partitions.map(({ errorCode }) => errorCode);
    return codes.every((code) => code === ErrorCode.NONE);
  }, "the offset commit");
}

/** Returns the response counts of one API, by error name. */
function errorCounts(metrics: ScrapedMetrics, api: string): Record<string, number> {
  const errors = metrics.family("kafka_network_requestmetrics_errors_total");
  return Object.fromEntries(
    Object.entries(errors).filter(([labels]) => labels.startsWith(`{request="${api}"`))
      .map(([labels, count]) => [/error="(\w+)"/.exec(labels)![1], count]),
  );
}

const TRAFFIC = "kafka_server_brokertopicmetrics_";

Deno.test("metrics: record, byte, request and error counts match the client's exactly", async () => {
  await using observed = await observedNode();
  const { client, scrape } = observed;
  await createTopic(client, "a", { partitions: 2, configs: { "max.message.bytes": "5000" } });
  await createTopic(client, "b");
  const sent = { a: { records: 0, bytes: 0 }, b: { records: 0, bytes: 0 } };
  for (let i = 1; i <= 20; i++) {
    const topic = i % 3 === 0 ? "b" : "a";
    const batch = batchOf(Array.from({ length: i }, (_, n) => "x".repeat(n)));
    await produceBatch(client, topic, batch, { partition: topic === "a" ? i % 2 : 0 });
    sent[topic].records += i;
    sent[topic].bytes += batch.length;
  }
  const tooLarge = batchOf(["x".repeat(6000)]);
  await produceBatch(client, "a", tooLarge);
  await produceBatch(client, "none", batchOf(["x"]));
  const read = { a: 0, b: 0 };
  for (const [topic, partition] of [["a", 0], ["a", 1], ["b", 0]] as const) {
    const [{ records }] = await fetchPartitions(client, [{ topic, partition }]);
    read[topic] += records!.length;
  }
  await fetchPartitions(client, [{ topic: "b", offset: 999 }]);
  const metrics = await scrape();
  const traffic = (name: string) => metrics.family(`${TRAFFIC}${name}_total`);
  const all = (a: number, b: number, rest = 0) => ({
    "": a + b + rest,
    '{topic="a"}': a,
    '{topic="b"}': b,
  });
  assertEquals(traffic("messagesin"), all(sent.a.records, sent.b.records));
  assertEquals(traffic("bytesin"), all(sent.a.bytes, sent.b.bytes));
  assertEquals(read, { a: sent.a.bytes, b: sent.b.bytes });
  assertEquals(traffic("bytesout"), all(read.a, read.b));
  assertEquals(traffic("bytesrejected"), all(tooLarge.length, 0));
  assertEquals(traffic("totalproducerequests"), all(15, 6));
  assertEquals(traffic("totalfetchrequests"), all(2, 2));
  assertEquals(
    traffic("failedproducerequests"),
    all(0, 0),
    "an oversized batch is not a failed request",
  );
  assertEquals(traffic("failedfetchrequests"), all(0, 0));

  const requests = metrics.family("kafka_network_requestmetrics_requests_total");
  assertEquals(requests[`{request="Produce",version="${NAMED_VERSION}"}`], 22);
  assertEquals(requests[`{request="FetchConsumer",version="${NAMED_VERSION}"}`], 4);
  assertEquals(requests[`{request="Fetch",version="${NAMED_VERSION}"}`], 4);
  assertEquals(errorCounts(metrics, "Produce"), {
    NONE: 20,
    MESSAGE_TOO_LARGE: 1,
    UNKNOWN_TOPIC_OR_PARTITION: 1,
  });
  assertEquals(
    errorCounts(metrics, "Fetch"),
    { NONE: 7, OFFSET_OUT_OF_RANGE: 1 },
    "each response also counts its top-level error code",
  );
  assertEquals(
    metrics.value('kafka_network_requestmetrics_totaltimems_count{request="Produce"}'),
    22,
  );
  const buckets = metrics.family("takhin_request_duration_seconds_bucket");
  assertEquals(buckets['{request="Produce",le="+Inf"}'], 22);

  const logs = (name: string) => Object.values(metrics.family(`kafka_log_log_${name}`));
  const sum = (numbers: number[]) => numbers.reduce((total, number) => total + number, 0);
  assertEquals(sum(logs("size")), sent.a.bytes + sent.b.bytes);
  assertEquals(sum(logs("logendoffset")), sent.a.records + sent.b.records);
});

Deno.test("metrics: acks=0 requests and delayed fetches are counted once", async () => {
  await using observed = await observedNode();
  const { node, client, scrape } = observed;
  await createTopic(client, "a");
  const batch = batchOf(["x", "y"]);
  const waiting = fetchPartitions(await node.connect(), [{ topic: "a" }], { maxWaitMs: 60_000 });
  await client.send(Produce, NAMED_VERSION, {
    acks: 0,
    timeoutMs: 1000,
    topicData: [{ name: "a", partitionData: [{ index: 0, records: batch }] }],
  });
  await waiting;
  const metrics = await scrape();
  assertEquals(metrics.value(`${TRAFFIC}messagesin_total{topic="a"}`), 2);
  assertEquals(metrics.value(`${TRAFFIC}bytesout_total{topic="a"}`), batch.length);
  assertEquals(metrics.value(`${TRAFFIC}totalfetchrequests_total{topic="a"}`), 1);
  assertEquals(
    metrics.value('kafka_network_requestmetrics_totaltimems_count{request="Produce"}'),
    1,
  );
  const errors = metrics.family("kafka_network_requestmetrics_errors_total");
  assertEquals(errors['{request="Produce",error="NONE"}'], undefined, "acks=0 has no response");
});

Deno.test("metrics: consumer lag is the end offset minus the committed offset", async () => {
  await using observed = await observedNode();
  const { client, scrape } = observed;
  await createTopic(client, "a", { partitions: 3 });
  for (const partition of [0, 1]) {
    await produceBatch(client, "a", batchOf(Array(10).fill("x")), { partition });
  }
  await commit(client, "g", [4, 99]);
  const metrics = await scrape();
  const at = (partition: number) => `{consumergroup="g",topic="a",partition="${partition}"}`;
  assertEquals(metrics.family("kafka_consumergroup_current_offset"), { [at(0)]: 4, [at(1)]: 99 });
  assertEquals(
    metrics.family("kafka_consumergroup_lag"),
    { [at(0)]: 6, [at(1)]: 0 },
    "an offset beyond the end has no lag, and a partition without an offset has no series",
  );
  assertEquals(metrics.family("kafka_consumergroup_lag_sum"), {
    '{consumergroup="g",topic="a"}': 6,
  });
  assertEquals(metrics.family("kafka_consumergroup_members"), { '{consumergroup="g"}': 0 });
  assertEquals(metrics.value("kafka_coordinator_group_groupmetadatamanager_numgroupsempty"), 1);
});

Deno.test("metrics: streams groups are counted by state, with their rebalances", async () => {
  await using observed = await observedNode();
  const { client, scrape } = observed;
  await createTopic(client, "a");
  await commit(client, "g", [0]);
  const join = joinFields("m", topologyOf({ sourceTopics: ["absent"] }));
  await client.request(StreamsGroupHeartbeat, 0, { groupId: "g", ...join });
  const metrics = await scrape();
  const prefix = "kafka_server_group_coordinator_metrics_streams_group";
  const series = ['count{state="NotReady"}', 'count{state="Empty"}', "rebalance_count_total"];
  assertEquals(series.map((name) => metrics.value(`${prefix}_${name}`)), [1, 0, 1]);
});

Deno.test("metrics: share groups are counted by state, with their rebalances", async () => {
  await using observed = await observedNode();
  const { client, scrape } = observed;
  const join = { groupId: "g", memberId: "m", memberEpoch: 0, subscribedTopicNames: ["a"] };
  await waitUntil(async () => {
    await client.request(FindCoordinator, 2, { key: "g", keyType: 0 });
    return (await client.request(ShareGroupHeartbeat, 1, join)).errorCode === ErrorCode.NONE;
  });
  const metrics = await scrape();
  const prefix = "kafka_server_group_coordinator_metrics_share_group";
  assertEquals(metrics.family(`${prefix}_count`), { '{state="Empty"}': 0, '{state="Stable"}': 1 });
  assertEquals(metrics.value(`${prefix}_rebalance_count_total`), 1);
});

Deno.test("metrics: deleting a topic removes its series but keeps the totals", async () => {
  await using observed = await observedNode();
  const { client, scrape } = observed;
  await createTopic(client, "a");
  await produceBatch(client, "a", batchOf(["x"]));
  await client.request(DeleteTopics, 5, { topicNames: ["a"], timeoutMs: 10_000 });
  const metrics = await scrape();
  assertEquals(metrics.family(`${TRAFFIC}messagesin_total`), { "": 1 });
  assertEquals(metrics.family("kafka_log_log_size"), {});
  assertEquals(metrics.family("kafka_topic_partitions"), {});
});

Deno.test("metrics: a scrape can select a topic, a group or a family", async () => {
  await using observed = await observedNode({ "takhin.metrics.series.max": "10" });
  const { node, client, scrape } = observed;
  await createTopic(client, "a");
  await createTopic(client, "b");
  for (const topic of ["a", "b"]) await produceBatch(client, topic, batchOf(["x"]));
  await commit(client, "g", [0]);
  await commit(client, "h", [0]);
  const topicMetrics = await scrape("?topic=a");
  const about = (metrics: ScrapedMetrics) =>
    new Set(
      [...metrics.values.keys()].map((series) =>
        /\{.*\}/.exec(series)![0].replaceAll(/,?(partition|consumergroup)="[^"]*",?/g, "")
      ),
    );
  assertEquals(about(topicMetrics), new Set(['{topic="a"}']));
  assertEquals(topicMetrics.value('kafka_log_log_logendoffset{topic="a",partition="0"}'), 1);
  const groupMetrics = await scrape("?group=g");
  assert([...groupMetrics.values.keys()].every((series) => series.includes('consumergroup="g"')));
  assertEquals(groupMetrics.family("kafka_consumergroup_members"), { '{consumergroup="g"}': 0 });
  const one = await scrape("?name[]=kafka_log_log_size&name[]=kafka_brokers");
  assertEquals(one.values.size, 4, "three logs, including the offsets topic");

  const all = await scrape();
  assertEquals(all.value("kafka_server_kafkaserver_brokerstate"), 3, "node metrics have priority");
  assertEquals(all.family("kafka_log_log_size"), {});
  const omitted = all.family("takhin_metrics_series_left_out");
  assertEquals(omitted['{family="kafka_log_log_size"}'], 3);
  const warnings = node.logger.of("omitted metrics that exceed the series limit");
  assertEquals(warnings.length, 1);
});

Deno.test("metrics: many topics do not push consumer lag over the series limit", async () => {
  await using observed = await observedNode();
  const { client, scrape } = observed;
  await createTopic(client, "a");
  await commit(client, "g", [0]);
  // The limiter admits the families in the order of the response.
  const names = [...(await scrape()).values.keys()].map((series) => series.split("{")[0]);
  const expected = [
    `${TRAFFIC}bytesin_total`,
    "takhin_consumergroup_stalled_seconds",
    `${TRAFFIC}bytesrejected_total`,
    "kafka_log_log_size",
  ];
  assertEquals([...new Set(names)].filter((name) => expected.includes(name)), expected);
});

Deno.test("metrics: the Accept header selects the OpenMetrics format", async () => {
  await using observed = await observedNode();
  const response = await fetch(`${observed.node.broker.httpUrl}/metrics`, {
    headers: { accept: "application/openmetrics-text;version=1.0.0,text/plain;q=0.5" },
  });
  const text = await response.text();
  assertEquals(
    response.headers.get("content-type"),
    "application/openmetrics-text; version=1.0.0; charset=utf-8",
  );
  assert(text.includes("\n# TYPE kafka_server_brokertopicmetrics_messagesin counter\n"));
  assert(text.includes("\nkafka_server_brokertopicmetrics_messagesin_total 0\n"));
  assert(text.endsWith("\n# EOF\n"));
  ScrapedMetrics.parse(text);
});
