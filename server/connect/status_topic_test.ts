import type { ClusterClient } from "../../client/cluster.ts";
import { SESSION_MS } from "../../cluster/testing/test_follower.ts";
import {
  NODE,
  partition,
  registration,
  TestReplicas,
  topic,
} from "../../cluster/testing/test_replicas.ts";
import { CONNECT_STATUS_TOPIC } from "../../config/internal_topics.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import type { NodeParts } from "./node_parts.ts";
import { StatusTopic } from "./status_topic.ts";

const SESSION_CHECK_MS = 500;

/** The node leads partition 0 of the status topic, and has just noticed that it has heard from no other node. */
async function afterSilence() {
  const node = new TestReplicas().start(
    registration(2, 20),
    topic(CONNECT_STATUS_TOPIC),
    partition(0, NODE, { replicas: [NODE, 2] }),
  );
  await node.runAfter(SESSION_MS);
  node.isInSession = false;
  await node.runAfter(SESSION_CHECK_MS);
  const { image, replicas } = node;
  const parts = { services: { image, replicas, nodeId: NODE } } as NodeParts;
  const statuses = new StatusTopic(parts, {} as ClusterClient);
  return { node, led: () => [...statuses.ledPartitions().keys()] };
}

Deno.test("StatusTopic: a node keeps its tasks while its own pause may explain the silence", async () => {
  const { node, led } = await afterSilence();
  assertEquals(led(), [0]);
  node.isInSession = true;
  await node.runAfter(SESSION_CHECK_MS);
  assertEquals(led(), [0]);
});

Deno.test("StatusTopic: a node gives up its tasks once its isolation is confirmed", async () => {
  const { node, led } = await afterSilence();
  await node.runAfter(SESSION_CHECK_MS);
  assertEquals(led(), []);
});
