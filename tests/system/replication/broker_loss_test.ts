import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { createTopic, describeTopics } from "../../support/test_broker.ts";
import { TestCluster, type TestNode } from "../../support/test_cluster.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

/** The session never expires during a test, so only immediate failure detection lets it pass. */
const LONG_SESSION = { "broker.session.timeout.ms": "3600000" };

/** Resolves once the client's node reports `leader` as the leader. */
async function awaitLeader(client: WireClient, leader: TestNode): Promise<void> {
  await waitUntil(async () => {
    const [{ partitions }] = await describeTopics(client, "t");
    return partitions.length > 0 && partitions[0].leaderId === leader.id;
  }, `node ${leader.id} to lead the partition`);
}

Deno.test("a killed broker is fenced immediately, and its partitions fail over", async () => {
  await using cluster = await TestCluster.start(3, () => LONG_SESSION);
  const { active, other } = await cluster.controllers();
  const client = cluster.connect(active);
  await createTopic(client, "t", { replicas: [[other.id, active.id]] });
  await awaitLeader(client, other);
  other.broker!.abandon();
  await awaitLeader(client, active);
});

Deno.test("if the active controller is killed, its successor fences that broker immediately", async () => {
  await using cluster = await TestCluster.start(3, () => LONG_SESSION);
  const { active, other } = await cluster.controllers();
  const client = cluster.connect(other);
  await createTopic(client, "t", { replicas: [[active.id, other.id]] });
  await awaitLeader(client, active);
  active.broker!.abandon();
  await awaitLeader(client, other);
});

Deno.test("a killed broker that restarts registers again without waiting for its old session", async () => {
  await using cluster = await TestCluster.start(3, () => LONG_SESSION);
  const { active, other } = await cluster.controllers();
  const client = cluster.connect(active);
  await createTopic(client, "t", { replicas: [[other.id]] });
  other.broker!.abandon();
  await cluster.startNode(other, LONG_SESSION);
  await awaitLeader(client, other);
});

Deno.test("a controlled shutdown moves leadership before the broker stops", async () => {
  await using cluster = await TestCluster.start(3, () => LONG_SESSION);
  const { active, other } = await cluster.controllers();
  const client = cluster.connect(active);
  await createTopic(client, "t", { replicas: [[other.id, active.id]] });
  await awaitLeader(client, other);
  await other.broker!.close();
  const [{ partitions: [{ leaderId, isrNodes }] }] = await describeTopics(client, "t");
  assertEquals([leaderId, isrNodes], [active.id, [active.id]]);
  assert(other.logger.lines.every(({ level }) => level !== "error"));
});
