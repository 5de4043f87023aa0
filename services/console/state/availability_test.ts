import { TestCluster } from "../../../tests/support/test_cluster.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { sleep } from "../../../lib/async/clock.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { getAvailability } from "./availability.ts";

const ADMIN = {
  principal: { type: "User", name: "admin" },
  role: "admin",
  host: "127.0.0.1",
  port: 1,
  clientId: "test",
} as const;

const POLL_MS = 50;
const POLLS_MAX = 400;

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
  const eventually = async (expected: unknown) => {
    const matches = async () =>
      serviceHost.topics.has("orders") &&
      JSON.stringify(await getAvailability(serviceHost, ADMIN)) === JSON.stringify(expected);
    for (let poll = 0; poll < POLLS_MAX; poll++) {
      if (await matches()) return;
      await sleep(serviceHost.clock, POLL_MS);
    }
    assertEquals<unknown>(await getAvailability(serviceHost, ADMIN), expected);
  };
  await eventually({ hasController: true, unavailableBrokers: [], unavailablePartitionCount: 0 });

  const others = cluster.nodes.filter((node) => node !== survivor);
  for (const { broker } of others) broker!.abandon();
  await eventually({
    hasController: false,
    unavailableBrokers: others.map(({ id }) => id),
    unavailablePartitionCount: 3,
  });
});
