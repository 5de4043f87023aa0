/** The state of idempotent producers whose batches are only in the store. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { AlterReplicaLogDirs } from "../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { produceBatch } from "../../support/wire_records.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import type { TieredTopic } from "./tiered_topic.ts";

const PRODUCER = { producerId: 7, producerEpoch: 0 };

/** Returns the error and the base offset of the response. */
async function resend(cluster: TieredCluster, topic: TieredTopic, batch: Uint8Array) {
  using client = await cluster.connect(await topic.leader());
  const { errorCode, baseOffset } = await produceBatch(client, topic.name, batch);
  return [errorName(errorCode), baseOffset];
}

TieredCluster.test(
  "after a restart, a retry of any of a producer's last five evicted batches is a duplicate",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    const batches: Uint8Array[] = [];
    for (let baseSequence = 0; baseSequence < 6; baseSequence++) {
      batches.push(await topic.write(1, { ...PRODUCER, baseSequence }));
    }
    await topic.writeAndEvict(10);
    await cluster.stop(1);
    await cluster.start(1);
    cluster.store.isDown = true;
    assertEquals(await resend(cluster, topic, batches[1]), ["REQUEST_TIMED_OUT", -1]);
    cluster.store.isDown = false;
    await cluster.until(
      "the retry is acknowledged",
      async () => (await resend(cluster, topic, batches[1]))[0] === "NONE",
    );
    for (let i = 1; i < batches.length; i++) {
      assertEquals(await resend(cluster, topic, batches[i]), ["NONE", i]);
    }
    assertEquals(await resend(cluster, topic, batches[0]), ["OUT_OF_ORDER_SEQUENCE_NUMBER", -1]);
    assertEquals(topic.log().logEndOffset, 16);
  },
);

TieredCluster.test(
  "a producer of evicted batches survives a power failure",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    const batch = await topic.write(1, { ...PRODUCER, baseSequence: 0 });
    // A power failure loses only some of the writes that were not fsynced.
    for (let round = 0; round < 4; round++) {
      await topic.writeAndEvict(7);
      cluster.node(1).crash("power lost");
      await cluster.start(1);
      assertEquals(await resend(cluster, topic, batch), ["NONE", 0]);
    }
  },
);

TieredCluster.test(
  "a log directory move retains the producers of evicted batches in its snapshots",
  { config: { "log.dirs": "/data,/more" } },
  async (cluster) => {
    const topic = await cluster.topic("t", { "local.retention.bytes": "2500" });
    const batch = await topic.write(1, { ...PRODUCER, baseSequence: 0 });
    await topic.write(26);
    await cluster.until("the batch is evicted", () => topic.log().localStartOffset > 0);
    const path = topic.log().directory.startsWith("/data") ? "/more" : "/data";
    const dirs = [{ path, topics: [{ name: "t", partitions: [0] }] }];
    await cluster.request(AlterReplicaLogDirs, 2, { dirs });
    await cluster.until("the log has moved", () => topic.log().directory === `${path}/t-0`);
    await cluster.stop(1);
    // Recovery then has to start from the snapshot of a copied segment.
    cluster.node(1).disk.remove(`${path}/t-0/00000000000000000027.snapshot`);
    await cluster.start(1);
    assertEquals(await resend(cluster, topic, batch), ["NONE", 0]);
  },
);
