/** When an acknowledgment waits for an fsync, and what continues in the meantime (ADR 88). */
import { alterConfigs, brokerResource } from "../../../client/admin/configs.ts";
import { GROUP_METADATA_TOPIC } from "../../../config/internal_topics.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { batchOf, produceBatch, readValues } from "../../support/wire_records.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { NODE_IDS } from "../core/machine.ts";

/** Long enough for replication, and too short for a demotion or a quorum election. */
const PENDING_MS = 200;

const SLOW_FSYNC_MS = 50;

const MOVE_OFFER_MS = 20_000;

/** Longer than `broker.session.timeout.ms`, and shorter than `offsets.commit.timeout.ms`. */
const LONG_STALL_MS = 4800;

/** Restarts the nodes on these kernels, in the order of their IDs. */
async function placeOn(cluster: ScriptedCluster, kernels: readonly number[]): Promise<void> {
  await cluster.stop(...NODE_IDS);
  for (const [i, id] of NODE_IDS.entries()) cluster.node(id).kernel = kernels[i];
  await cluster.start(...NODE_IDS);
}

/** Stalls the node's fsyncs until the result is called. */
function stall(cluster: ScriptedCluster, id: number): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  const { disk } = cluster.node(id);
  disk.diskDelay = promise;
  return () => {
    disk.diskDelay = null;
    resolve();
  };
}

function isPending(cluster: ScriptedCluster, work: Promise<unknown>, ms = PENDING_MS) {
  return Promise.race([work.then(() => false), cluster.sim.sleep(ms).then(() => true)]);
}

async function consume(cluster: ScriptedCluster): Promise<string[]> {
  using client = await cluster.connect(cluster.leaderOf("t")!);
  return await readValues(client, "t");
}

const fsyncedOn = (cluster: ScriptedCluster, ids: readonly number[]): number[] =>
  ids.map((id) => cluster.replicaOn(id, "t")!.log.durableOffset);

interface Layout {
  readonly name: string;
  readonly kernels: readonly number[];
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

const ON_ONE_MACHINE: readonly Layout[] = [
  { name: "one replica", kernels: [1, 2, 3], replicas: [1], isr: [1] },
  { name: "three brokers of one machine", kernels: [1, 1, 1], replicas: NODE_IDS, isr: NODE_IDS },
  { name: "an ISR of the leader alone", kernels: [1, 2, 3], replicas: [1, 3], isr: [1] },
  { name: "an ISR without the other machine", kernels: [1, 1, 2], replicas: NODE_IDS, isr: [1, 2] },
];

/** Creates the topic `t` with the record "before", and then shrinks its ISR. */
async function arrange(cluster: ScriptedCluster, { kernels, replicas, isr }: Layout, acks: 1 | -1) {
  await placeOn(cluster, kernels);
  await cluster.createTopic("t", replicas, { "min.insync.replicas": "1" });
  await cluster.inSync("t", replicas);
  await cluster.produce("t", ["before"], acks);
  await cluster.stop(...replicas.filter((id) => !isr.includes(id)));
  await cluster.inSync("t", isr);
  await cluster.sim.sleep(PENDING_MS);
}

for (const layout of ON_ONE_MACHINE) {
  const { name, isr } = layout;

  Deno.test(`${name}: acks=all waits for the fsync of each member, but acks=1 and reads do not`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      await arrange(cluster, layout, -1);
      // This includes a record that was acknowledged while another machine had it.
      assertEquals(fsyncedOn(cluster, isr), isr.map(() => 1));
      // The first acks=1 writes after others with acks=all wait for the ISR (ADR 69).
      await cluster.sim.sleep(MOVE_OFFER_MS);
      await cluster.produce("t", ["first"], 1);
      await cluster.sim.sleep(PENDING_MS);
      const committed = ["before", "first"];
      for (const id of isr) {
        const resume = stall(cluster, id);
        const written = cluster.produce("t", [`all ${id}`]);
        assert(await isPending(cluster, written), `the write did not wait for node ${id}`);
        await cluster.produce("t", [`one ${id}`], 1);
        assertEquals(await consume(cluster), committed);
        resume();
        await written;
        assert(fsyncedOn(cluster, isr).every((offset) => offset > committed.length));
        committed.push(`all ${id}`, `one ${id}`);
        await cluster.until("both records are committed", async () => {
          return (await consume(cluster)).length === committed.length;
        });
      }
    }));

  Deno.test(`${name}: acks=1 causes no fsync`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      await arrange(cluster, layout, 1);
      const before = fsyncedOn(cluster, isr);
      await cluster.produce("t", ["a", "b"], 1);
      await cluster.sim.sleep(PENDING_MS);
      assertEquals(await consume(cluster), ["before", "a", "b"]);
      assertEquals(fsyncedOn(cluster, isr), before);
    }));
}

for (const kernels of [[1, 2, 3], [1, 1, 2]]) {
  Deno.test(`an ISR on the machines ${kernels}: acks=all causes no fsync`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      await arrange(cluster, { name: "", kernels, replicas: NODE_IDS, isr: NODE_IDS }, -1);
      assertEquals(fsyncedOn(cluster, NODE_IDS), [0, 0, 0]);
    }));
}

Deno.test("takhin.acks.fsync.enable=false turns the fsync off without a restart", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await cluster.createTopic("t", [1]);
    await cluster.produce("t", ["a"]);
    using client = cluster.client();
    await alterConfigs(client, [[brokerResource(), [["takhin.acks.fsync.enable", "false"]]]]);
    await cluster.sim.sleep(PENDING_MS);
    await cluster.produce("t", ["b"]);
    assertEquals(fsyncedOn(cluster, [1]), [1]);
  }));

Deno.test("the retry of a write that only the page cache kept is acknowledged after an fsync", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await cluster.createTopic("t", [1]);
    const send = async () => {
      using client = await cluster.connect(1);
      const batch = batchOf(["a"], { producerId: 7, producerEpoch: 0, baseSequence: 0 });
      return await produceBatch(client, "t", batch);
    };
    stall(cluster, 1);
    const lost = send().then(() => "acknowledged", () => "disconnected");
    assert(await isPending(cluster, lost));
    cluster.node(1).crash("killed");
    assertEquals(await lost, "disconnected");
    await cluster.start(1);
    await cluster.until("node 1 leads", () => cluster.leaderOf("t") === 1);
    const { errorCode, baseOffset } = await send();
    assertEquals([errorName(errorCode), baseOffset, fsyncedOn(cluster, [1])], ["NONE", 0, [1]]);
  }));

Deno.test("a node that has crashed serves its acknowledged records as soon as it leads", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await cluster.createTopic("t", [1]);
    {
      using client = await cluster.connect(1);
      await produceBatch(client, "t", batchOf(["a"]));
    }
    const node = cluster.node(1);
    node.crash("killed");
    node.disk.syncDelay = () => cluster.sim.sleep(SLOW_FSYNC_MS);
    await cluster.start(1);
    while ((await cluster.partition(1, "t"))?.leaderId !== 1) await cluster.sim.sleep(1);
    using client = await cluster.connect(1);
    assertEquals(await readValues(client, "t"), ["a"]);
  }));

Deno.test("a stalled fsync of an offset commit delays neither broker nor group heartbeats", () =>
  ScriptedCluster.run({ "group.consumer.session.timeout.ms": "45000" }, async (cluster) => {
    // The stall also affects the metadata log, which the active controller must be able to write.
    const active = await cluster.activeController();
    const id = NODE_IDS.find((each) => each !== active)!;
    await cluster.createTopic("t", [id]);
    await cluster.createTopic(GROUP_METADATA_TOPIC, [id]);
    using member = await cluster.connect(id);
    let memberEpoch = 0;
    const heartbeat = async () => {
      const joins = {
        rebalanceTimeoutMs: 60_000,
        subscribedTopicNames: ["x"],
        topicPartitions: [],
      };
      const request = { groupId: "g", memberId: "m", memberEpoch, ...memberEpoch === 0 && joins };
      const response = await member.request(ConsumerGroupHeartbeat, 1, request);
      memberEpoch = response.memberEpoch;
      return errorName(response.errorCode);
    };
    await cluster.until("the member has joined", async () => await heartbeat() === "NONE");
    await cluster.sim.sleep(PENDING_MS);
    assertEquals(await heartbeat(), "NONE");
    const resume = stall(cluster, id);
    using other = await cluster.connect(id);
    const topics = [{ name: "t", partitions: [{ partitionIndex: 0, committedOffset: 0 }] }];
    const commit = other.request(OffsetCommit, 8, { groupId: "other", topics });
    assert(await isPending(cluster, commit, LONG_STALL_MS));
    const beat = heartbeat();
    assert(!await isPending(cluster, beat, PENDING_MS / 2), "the heartbeat waits for the commit");
    assertEquals([await beat, cluster.leaderOf("t")], ["NONE", id]);
    resume();
    assertEquals(errorName((await commit).topics[0].partitions[0].errorCode), "NONE");
  }));

for (const { name, kernels, replicas, isr } of ON_ONE_MACHINE.slice(2)) {
  for (const id of isr) {
    Deno.test(`${name}: a write that is pending during the shrink waits for node ${id}'s fsync`, () =>
      ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
        await arrange(cluster, { name, kernels, replicas, isr: replicas }, -1);
        const leader = cluster.replicaOn(1, "t")!;
        const { disk } = cluster.node(id);
        const stalled = Promise.withResolvers<void>();
        disk.syncDelay = (path) => path.includes("/t-0/") ? stalled.promise : Promise.resolve();
        cluster.isolateFromPeers(3);
        const written = cluster.produce("t", ["pending"]);
        await cluster.until("the ISR has shrunk", () => leader.image!.isr.length === isr.length);
        assert(await isPending(cluster, written), "the write did not wait");
        stalled.resolve();
        await written;
        assertEquals(fsyncedOn(cluster, isr), isr.map(() => 2));
      }));
  }
}
