/** Checks the metric declarations, from which the reference is generated, against a real scrape. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { DOCUMENTED_METRICS } from "../../../tools/docs/metrics_reference.ts";
import { ScrapedMetrics } from "../../support/scraped_metrics.ts";
import { startWithStore, TIERED_TOPIC } from "../../support/node_with_store.ts";
import { createTopic } from "../../support/test_broker.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";

const BY_NAME = new Map(DOCUMENTED_METRICS.map((metric) => [metric.name, metric]));

Deno.test("/metrics: every series is documented with its labels", async () => {
  await using node = await startWithStore({
    "takhin.http.address": "127.0.0.1:0",
    "offsets.topic.num.partitions": "1",
  });
  const client = await node.connect();
  await createTopic(client, "t", { configs: TIERED_TOPIC });
  await produceBatch(client, "t", batchOf(["x"]));
  await waitUntil(async () => {
    await client.request(FindCoordinator, 2, { key: "g", keyType: 0 });
    const { topics } = await client.request(OffsetCommit, 7, {
      groupId: "g",
      generationIdOrMemberEpoch: -1,
      topics: [{ name: "t", partitions: [{ partitionIndex: 0, committedOffset: 0 }] }],
    });
    return topics[0].partitions[0].errorCode === ErrorCode.NONE;
  }, "the offset commit");

  const { values } = await ScrapedMetrics.from(node.broker.httpUrl!);
  assert(values.has('kafka_consumergroup_lag{consumergroup="g",topic="t",partition="0"}'));
  for (const series of values.keys()) {
    const [name] = series.split("{");
    const metric = BY_NAME.get(name) ?? BY_NAME.get(name.replace(/_(bucket|sum|count)$/, ""));
    assert(metric !== undefined, `${name} is not documented`);
    const labels = [...series.matchAll(/[{,](\w+)="/g)].map(([, label]) => label)
      .filter((label) => label !== "le" && label !== "quantile");
    const isTotal = /_brokertopicmetrics_|^takhin_remote_/.test(name) && labels.length === 0;
    if (!isTotal) assertEquals(labels, metric.labelNames, series);
  }
});
