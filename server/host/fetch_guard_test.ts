import { fetchBatches } from "../../client/consumer/fetch.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { ANONYMOUS } from "../../security/principal.ts";
import { type Caller, ReadDeniedError } from "../../services/host.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";

const CALLER: Caller = {
  principal: ANONYMOUS,
  role: "write",
  host: "127.0.0.1",
  port: 1,
  clientId: "http",
};

Deno.test("fetch guard: a masked topic needs a masking client, by name or ID and on every broker", async () => {
  const configs = { "takhin.mask.fields": "orders:email", "takhin.mask.exempt.role": "admin" };
  await using cluster = await TestCluster.start(2, () => configs);
  const { serviceHost } = cluster.nodes[0].broker!;
  using exempt = serviceHost.clientOf({ ...CALLER, role: "admin" });
  using masking = serviceHost.clientOf(CALLER, { appliesMasks: true });
  using plain = serviceHost.clientOf(CALLER);
  await exempt.request(CreateTopics, {
    topics: ["orders", "other"].map((name) => ({ name, numPartitions: 2, replicationFactor: 1 })),
  });
  const allowed = [[exempt, "orders"], [masking, "orders"], [plain, "other"]] as const;
  for (const [client, topic] of allowed) {
    for (const partition of [0, 1]) {
      const read = () => fetchBatches(client, topic, new Map([[partition, 0]]), { maxWaitMs: 0 });
      assertEquals((await client.withRetries(read)).size, 1);
    }
  }
  const { topicId } = await plain.topic("orders");
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }];
  const requests = [
    [{ topics: [{ topic: "orders", partitions }] }, 12],
    [{ topics: [{ topicId, partitions }] }, undefined],
    [{ topics: [{ topic: "other", topicId, partitions }] }, undefined],
    [{ topics: [], sessionId: 7, sessionEpoch: 1 }, undefined],
  ] as const;
  for (const node of await plain.nodes()) {
    for (const [request, version] of requests) {
      await assertRejects(() => plain.sendToNode(node, Fetch, request, version), ReadDeniedError);
    }
  }
});

Deno.test("fetch guard: a caller with masks cannot remove a topic's inherited rules", async () => {
  await using node = await TestBroker.start({ "takhin.mask.fields": "orders:email" });
  using client = node.broker.serviceHost.clientOf({ ...CALLER, role: "admin" });
  const configs = [{ name: "takhin.mask.sources", value: null, configOperation: 1 }];
  const resources = [{ resourceType: 2, resourceName: "changelog", configs }];
  await assertRejects(
    () => client.request(IncrementalAlterConfigs, { resources }),
    ReadDeniedError,
  );
});
