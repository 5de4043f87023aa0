import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { describeTopics } from "../../support/test_broker.ts";
import { TestCluster, type TestNode } from "../../support/test_cluster.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

/** So long that only what is noticed at once ends a test. */
const LONG_SESSION = { "broker.session.timeout.ms": "3600000" };

/** Makes topic `t` with a partition on each of the nodes, the first of which leads it. */
async function makeTopic(client: WireClient, ...nodes: readonly TestNode[]): Promise<void> {
  const brokerIds = nodes.map(({ id }) => id);
  const { topics } = await client.request(CreateTopics, 7, {
    topics: [{
      name: "t",
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds }],
    }],
    timeoutMs: 10_000,
  });
  assertEquals(topics[0].errorCode, ErrorCode.NONE);
}

/** Fulfils once the node that is asked knows another leader. */
async function ledBy(client: WireClient, leader: TestNode): Promise<void> {
  await waitUntil(async () => {
    const [{ partitions }] = await describeTopics(client, "t");
    return partitions.length > 0 && partitions[0].leaderId === leader.id;
  }, `node ${leader.id} to lead the partition`);
}

Deno.test("a broker that was killed is fenced at once, and others lead its partitions", async () => {
  await using cluster = await TestCluster.start(3, () => LONG_SESSION);
  const { active, other } = await cluster.controllers();
  const client = cluster.connect(active);
  await makeTopic(client, other, active);
  await ledBy(client, other);
  other.broker!.abandon();
  await ledBy(client, active);
});

Deno.test("with the active controller killed, its successor fences its broker at once", async () => {
  await using cluster = await TestCluster.start(3, () => LONG_SESSION);
  const { active, other } = await cluster.controllers();
  const client = cluster.connect(other);
  await makeTopic(client, active, other);
  await ledBy(client, active);
  active.broker!.abandon();
  await ledBy(client, other);
});

Deno.test("a broker that is killed and started again takes its place at once", async () => {
  await using cluster = await TestCluster.start(3, () => LONG_SESSION);
  const { active, other } = await cluster.controllers();
  const client = cluster.connect(active);
  await makeTopic(client, other);
  other.broker!.abandon();
  await cluster.startNode(other, LONG_SESSION);
  await ledBy(client, other);
});

Deno.test("a broker that stops in order hands its partitions over first", async () => {
  await using cluster = await TestCluster.start(3, () => LONG_SESSION);
  const { active, other } = await cluster.controllers();
  const client = cluster.connect(active);
  await makeTopic(client, other, active);
  await ledBy(client, other);
  await other.broker!.close();
  const [{ partitions: [{ leaderId, isrNodes }] }] = await describeTopics(client, "t");
  assertEquals([leaderId, isrNodes], [active.id, [active.id]]);
  assert(other.logger.lines.every(({ level }) => level !== "error"));
});
