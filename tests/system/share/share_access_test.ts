/** Authorization of share sessions, and the report and metrics of in-flight records. */
import { inFlightRecords } from "../../../client/admin/share_in_flight.ts";
import { BrokerMonitor } from "../../../client/broker_monitor.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { errorName } from "../../../protocol/errors.ts";
import { DeleteAcls } from "../../../protocol/messages/31_delete_acls.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { SHARE_REPORT_KEY } from "../../../protocol/share_report.ts";
import { ScrapedMetrics } from "../../support/scraped_metrics.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { createTopic } from "../../support/test_broker.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { ACCEPT, ONE_STATE_PARTITION, RELEASE, ShareNode, WireMember } from "./wire_member.ts";

Deno.test("share fetch: needs Read on the group and the topic, also after it has started to wait", async () => {
  await using secured = await SecuredBroker.start(ONE_STATE_PARTITION);
  const { admin } = secured;
  const { sharePersister, shareLeader } = secured.node.broker["services"];
  const topicId = await createTopic(admin, "t");
  await sharePersister.initialize({ groupId: "g", topicId, partition: 0 }, 1, 0);
  await produceBatch(admin, "t", batchOf(["a"]));
  const alice = new WireMember(await secured.as("alice"), topicId, "a");
  const report = async () => {
    const resources = [{
      resourceType: 32,
      resourceName: "g",
      configurationKeys: [SHARE_REPORT_KEY],
    }];
    const { results: [{ errorCode, configs }] } = await (await secured.as("alice"))
      .request(DescribeConfigs, 4, { resources });
    return [errorName(errorCode), ...configs.slice(1).map(({ name }) => name)];
  };
  const allow = (type: "GROUP" | "TOPIC", name: string) => secured.allow({ type, name });
  const revoke = (resourceTypeFilter: number) => {
    const any = { resourceNameFilter: null, principalFilter: null, hostFilter: null };
    const filter = { ...any, patternTypeFilter: 1, operation: 1, permissionType: 1 };
    return admin.request(DeleteAcls, 3, { filters: [{ ...filter, resourceTypeFilter }] });
  };
  assertEquals((await alice.fetch()).error, "GROUP_AUTHORIZATION_FAILED");
  assertEquals(await report(), ["GROUP_AUTHORIZATION_FAILED"]);
  await allow("GROUP", "g");
  alice.epoch = 0;
  assertEquals((await alice.fetch()).error, "TOPIC_AUTHORIZATION_FAILED");
  await allow("TOPIC", "t");
  assertEquals(await alice.ranges(), ["0-0#1"]);
  assertEquals(await report(), ["NONE", "t"]);

  for (const [type, error] of [[2, "TOPIC_AUTHORIZATION_FAILED"], [3, "NONE"]] as const) {
    await allow("TOPIC", "t");
    const waiting = alice.fetch({ topics: [], minBytes: 100 * type });
    await waitUntil(() => shareLeader.waiting.size === 1);
    await revoke(type);
    await produceBatch(admin, "t", batchOf(["secret".repeat(20)]));
    const response = await waiting;
    assertEquals([response.error, response.ranges], [error, []]);
    if (type === 3) break;
    assertEquals(await alice.acknowledge([[0, 0, ACCEPT]]), error);
    assertEquals(await report(), ["NONE"]);
  }
  assertEquals(await new WireMember(admin, topicId, "b").ranges(), ["1-2#1"]);
});

Deno.test("in-flight records: the report and the metrics show locks and backoffs", async () => {
  await using node = await ShareNode.start({ broker: { "takhin.http.address": "127.0.0.1:0" } });
  await node.configure({ "takhin.share.retry.backoff.ms": "200000" });
  await produceBatch(node.admin, "t", batchOf(Array<string>(700).fill("x")));
  const member = await node.member("a");
  await member.ranges();
  await member.acknowledge([[0, 0, ACCEPT], [1, 1, RELEASE]]);
  const open = () => new ClusterClient({ bootstrapServers: node.node.broker.bootstrapServers });
  using cluster = open();
  const monitored = { cluster, monitor: new BrokerMonitor({ open }) };
  const read = () => inFlightRecords(monitored, "g", [{ topic: "t", partition: 0 }]);
  const { ranges, startOffsets, unknown } = await read();
  assertEquals([[...startOffsets.values()], unknown], [[1], []]);
  assertEquals(
    ranges.map((each) => [each.firstOffset, each.lastOffset, each.state, each.memberId]),
    [[1, 1, "available", null], [2, 699, "acquired", "a"]],
  );
  assert(ranges[0].deadline! > ranges[1].deadline! && ranges[1].deadline! > Date.now() - 600_000);

  const metrics = await ScrapedMetrics.from(node.node.broker.httpUrl!);
  const partition = '{group="g",topic="t",partition="0"}';
  assertEquals(
    [
      "kafka_server_sharesessioncache_sharesessionscount",
      'kafka_server_sharegroupmetrics_recordacknowledgements_total{ackType="Release"}',
      "kafka_server_sharegroupmetrics_partitionloadtimems_count",
      'kafka_server_brokertopicmetrics_totalsharefetchrequests_total{topic="t"}',
      `kafka_server_sharepartitionmetrics_inflightmessagecount${partition}`,
      `takhin_share_partition_acquired_records${partition}`,
    ].map((series) => metrics.value(series)),
    [1, 1, 1, 1, 699, 698],
  );

  const alternating = Array.from({ length: 698 }, (_, i) => i % 2 === 0 ? ACCEPT : RELEASE);
  assertEquals(await member.acknowledge([[2, 699, ...alternating]]), "NONE");
  const limited = await read();
  assertEquals([limited.ranges.length, limited.unknown], [256, [{ topic: "t", partitions: [0] }]]);
});
