/** A partition's only in-sync replica crashes while the controller runs the other product. */
import { readPartitions } from "../../../client/admin/reassignment/layout.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { committedValues, produceValues } from "../../support/client/topic_contents.ts";
import { addTopic } from "../../support/topics.ts";
import { type MixedCluster, WAIT_TIMEOUT_MS } from "./cluster.ts";
import type { PlannedNode } from "./layout.ts";

/** Waits until the broker's metadata has this ISR. */
function waitForIsr(cluster: MixedCluster, topic: string, ids: readonly number[]): Promise<true> {
  return eventually(`the ISR of ${topic} is ${ids}`, async (observe) => {
    const [partition] = await cluster.withAdmin((admin) =>
      admin.withRetries(() => readPartitions(admin, [topic]))
    );
    observe(JSON.stringify(partition));
    return String(partition?.inSync) === String(ids) || undefined;
  }, WAIT_TIMEOUT_MS);
}

/**
 * Stops the follower, writes, kills the leader, and starts both. Kafka alone elects the old leader,
 * which has every record. `leader` must be the only node of its product, so that the quorum elects
 * a controller of the other product while it is down.
 */
export async function crashLastReplica(cluster: MixedCluster, leader: PlannedNode): Promise<void> {
  const follower = cluster.brokers.find((node) => node !== leader)!;
  const topic = `last-replica-${cluster.software(leader)}`;
  const write = (value: string): Promise<void> =>
    cluster.withAdmin((admin) => produceValues(admin, topic, [value]));
  const replicas = [[leader.id, follower.id]];
  const configs = { "min.insync.replicas": "1" };
  await cluster.withAdmin((admin) => addTopic(admin, topic, { replicas, configs }));
  await cluster.waitUntilInSync();
  await write("on both replicas");
  await cluster.process(follower).stop();
  await waitForIsr(cluster, topic, [leader.id]);
  await write("only on the leader");
  await cluster.process(leader).kill();
  await cluster.start(follower);
  await cluster.start(leader);
  await cluster.waitUntilInSync();
  assertEquals(
    await cluster.withAdmin((admin) => committedValues(admin, topic)),
    ["on both replicas", "only on the leader"],
  );
}
