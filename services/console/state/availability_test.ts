import { eventually } from "../../../lib/testing/wait.ts";
import { TestCluster } from "../../../tests/support/test_cluster.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { getAvailability } from "./availability.ts";

const ADMIN = {
  principal: { type: "User", name: "admin" },
  role: "admin",
  host: "127.0.0.1",
  port: 1,
  clientId: "test",
} as const;

Deno.test("availability: a follower that outlives the quorum reports no controller and no usable leader", async () => {
  await using cluster = await TestCluster.start(3, () => ({
    "controller.quorum.fetch.timeout.ms": "1000",
    "takhin.http.address": "127.0.0.1:0",
  }));
  const { other: survivor } = await cluster.controllers();
  const { serviceHost } = survivor.broker!;
  using client = serviceHost.internalClient("test");
  const assignments = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
    .map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
  const { topics: [{ errorCode }] } = await client.request(CreateTopics, {
    topics: [{ name: "orders", numPartitions: -1, replicationFactor: -1, assignments }],
    timeoutMs: 30_000,
  });
  requireNoError(errorCode);
  const expectAvailability = (expected: unknown) =>
    eventually(JSON.stringify(expected), async (observe) => {
      if (!serviceHost.topics.has("orders")) return;
      const actual = JSON.stringify(await getAvailability(serviceHost, ADMIN));
      observe(actual);
      return actual === JSON.stringify(expected) || undefined;
    });
  await expectAvailability({
    hasController: true,
    unavailableBrokers: [],
    unavailablePartitionCount: 0,
  });

  const others = cluster.nodes.filter((node) => node !== survivor);
  for (const { broker } of others) broker!.abandon();
  await expectAvailability({
    hasController: false,
    unavailableBrokers: others.map(({ id }) => id),
    unavailablePartitionCount: 3,
  });
});
