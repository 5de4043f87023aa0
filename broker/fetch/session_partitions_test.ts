/** Fetch sessions skip idle partitions, and still notice everything that happens to them. */
import { Partition } from "../../cluster/replicas/partition.ts";
import type { ReadOptions } from "../../cluster/replicas/partition_reading.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { requestOf } from "../../cluster/testing/test_controller.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import type { Decoded, Draft } from "../../protocol/schema/schema.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { waitForAcks } from "../produce/acknowledgment.ts";
import { ReplicaCluster } from "../../tests/support/replication/replica_cluster.ts";

const ACKS_ALL = -1;
const BY_NAME = 12;
const CONSUMER = 99;

/** Three nodes with a topic `t`, all of whose partitions are led by node 1 and are idle. */
class IdleCluster extends ReplicaCluster {
  static async withPartitions(count: number, configs: Record<string, string> = {}) {
    const cluster = await new IdleCluster().startAll();
    cluster.createTopic("t", Array.from({ length: count }, () => [1, 2, 3]), configs);
    await cluster.idle();
    return cluster;
  }

  idle(ms = 2000): Promise<void> {
    return this.run(ms, 250);
  }

  replica(node: number, index = 0): Partition {
    return this.nodes.get(node)!.partition("t", index)!;
  }

  append(index: number, value = "a"): number {
    return this.replica(1, index).append(textBatch([value]), "client", ACKS_ALL).lastOffset + 1;
  }

  /** Sends a fetch to node 1 on a separate connection. */
  fetch(fields: Draft<typeof Fetch.request>, connection = CONSUMER) {
    const request = requestOf(Fetch.request, { minBytes: 1, ...fields }, BY_NAME);
    return this.nodes.get(1)!
      .handle(connection, Fetch, BY_NAME, request as Decoded<typeof Fetch.request>);
  }

  /** Opens a consumer's session in which all partitions are idle. Returns a function that sends its next fetch. */
  async openSession(count: number) {
    const partitions = Array.from(
      { length: count },
      (_, partition) => fetchPartition(partition, 0),
    );
    const { sessionId } = await this.fetch({ sessionEpoch: 0, topics: topicOf(partitions) });
    let sessionEpoch = 1;
    const next = async (fields: Draft<typeof Fetch.request> = {}) => {
      const response = await this.fetch({ sessionId, sessionEpoch: sessionEpoch++, ...fields });
      return response.responses!.flatMap(({ partitions }) => partitions!);
    };
    assertEquals(await next(), []);
    return { sessionId, next };
  }
}

function fetchPartition(partition: number, fetchOffset: number) {
  return { partition, fetchOffset, partitionMaxBytes: 1000 };
}

function topicOf(partitions: ReturnType<typeof fetchPartition>[]) {
  return [{ topic: "t", partitions }];
}

/** Counts the fetch operations on all partitions while `work` runs. */
async function countOperations(work: () => Promise<unknown>): Promise<number> {
  let count = 0;
  const undo = (["read", "requireServing", "followerFetched"] as const).map((name) =>
    patchMethod(Partition, name, (original) =>
      function (...args) {
        count++;
        return Reflect.apply(original, this, args);
      })()
  );
  try {
    await work();
  } finally {
    for (const each of undo) each();
  }
  return count;
}

Deno.test("idle partitions: replicating a write costs the same with 2 and with 100 partitions", async () => {
  const counts: number[] = [];
  for (const partitions of [2, 100]) {
    const cluster = await IdleCluster.withPartitions(partitions);
    counts.push(
      await countOperations(async () => {
        const endOffset = cluster.append(1);
        await cluster.runUntilIdle();
        assertEquals(cluster.replica(1, 1).replicationResult(endOffset), ErrorCode.NONE);
        await cluster.idle();
      }),
    );
    assertEquals(cluster.replica(3, 1).log.highWatermark, 1);
    assertEquals(await countOperations(() => cluster.idle()), 0);
  }
  assertEquals(counts[1], counts[0]);
});

Deno.test("idle partitions: a follower stays in the ISR when a write follows a long idle time", async () => {
  const cluster = await IdleCluster.withPartitions(2);
  await cluster.idle(40_000);
  cluster.append(0);
  cluster.nodes.get(1)!.endIteration();
  cluster.replica(1).maybeShrinkIsr();
  await cluster.runUntilIdle();
  assertEquals(cluster.controller.partition("t").partitionEpoch, 0);
});

Deno.test("idle partitions: a leader without a controller is isolated only if fetches stop", async () => {
  const cluster = await IdleCluster.withPartitions(2, { "min.insync.replicas": "3" });
  await cluster.idle(10_000);
  cluster.expiredSessions.add(1);
  cluster.clock.advance(10);
  assert(!cluster.replica(1).isIsolated);
  cluster.isolate(1);
  await cluster.idle(3000);
  assert(cluster.replica(1).isIsolated);
});

Deno.test("idle partitions: a fenced follower is skipped, and joins the ISR once it is unfenced", async () => {
  const cluster = await IdleCluster.withPartitions(3);
  cluster.fence(3);
  await cluster.idle();
  assertEquals(await countOperations(() => cluster.idle()), 0);
  cluster.controller.heartbeat(3);
  cluster.publishMetadata();
  await cluster.idle(1000);
  assertEquals(cluster.controller.partition("t", 2).isr, [1, 2, 3]);
});

Deno.test("idle partitions: followers learn of a log start offset that retention has advanced", async () => {
  const cluster = await IdleCluster.withPartitions(2, { "retention.bytes": "0" });
  cluster.append(0);
  await cluster.idle();
  cluster.replica(1).log.enforceRetention();
  await cluster.idle();
  assertEquals([1, 2, 3].map((node) => cluster.replica(node).log.logStartOffset), [1, 1, 1]);
});

Deno.test("idle partitions: the session corrects the offset that a delayed fetch has reported", async () => {
  const cluster = await IdleCluster.withPartitions(2);
  cluster.append(0);
  await cluster.idle();
  await cluster.fetch({ replicaId: 2, topics: topicOf([fetchPartition(0, 0)]) });
  assertEquals(cluster.replica(1).follower(2)!.endOffset, 0);
  await cluster.idle(1000);
  assertEquals(cluster.replica(1).follower(2)!.endOffset, 1);
});

Deno.test("idle partitions: a consumer's waiting fetch is woken by a write to an idle partition", async () => {
  const cluster = await IdleCluster.withPartitions(20);
  const { next } = await cluster.openSession(20);
  assertEquals(await countOperations(() => next()), 0);
  const waiting = next({ maxWaitMs: 30_000 });
  await cluster.runUntilIdle();
  cluster.append(7);
  await cluster.runUntilIdle();
  const [data, ...others] = await waiting;
  assertEquals([data.partitionIndex, data.highWatermark, others], [7, 1, []]);
  assert(data.records!.byteLength > 0);
});

Deno.test("idle partitions: partitions that the byte limit excludes are served in turn", async () => {
  const cluster = await IdleCluster.withPartitions(4);
  const { next } = await cluster.openSession(4);
  for (const index of [3, 0, 2]) cluster.append(index);
  await cluster.runUntilIdle();
  const served: number[] = [];
  for (let i = 0; i < 4; i++) {
    const partitions = await next({ maxBytes: 1 });
    const withRecords = partitions.filter(({ records }) => records!.byteLength > 0);
    served.push(...withRecords.map(({ partitionIndex }) => partitionIndex!));
  }
  assertEquals(served, [0, 2, 3, 0]);
});

Deno.test("idle partitions: a consumer that seeks back in an idle partition gets the records", async () => {
  const cluster = await IdleCluster.withPartitions(2);
  const { next } = await cluster.openSession(2);
  cluster.append(0);
  await cluster.runUntilIdle();
  await next({ topics: topicOf([fetchPartition(0, 1)]) });
  assertEquals(await next(), []);
  const [data] = await next({ topics: topicOf([fetchPartition(0, 0)]) });
  assert(data.records!.byteLength > 0);
});

Deno.test("idle partitions: a leader change ends a waiting fetch with an error", async () => {
  const cluster = await IdleCluster.withPartitions(1);
  const { next } = await cluster.openSession(1);
  await next({ topics: [{ topic: "t", partitions: [{ partition: 0, currentLeaderEpoch: 0 }] }] });
  const waiting = next({ maxWaitMs: 30_000 });
  await cluster.runUntilIdle();
  cluster.fence(1);
  assertEquals((await waiting).map(({ errorCode }) => errorCode), [ErrorCode.FENCED_LEADER_EPOCH]);
});

Deno.test("idle partitions: closing a session ends its waiting fetch and its subscriptions", async () => {
  const cluster = await IdleCluster.withPartitions(1);
  const watchers = () => cluster.replica(1)["watchers"]!.size;
  const before = watchers();
  const { sessionId, next } = await cluster.openSession(1);
  const waiting = next({ maxWaitMs: 30_000 });
  await cluster.runUntilIdle();
  assertEquals(watchers(), before + 1);
  await cluster.fetch({ sessionId, sessionEpoch: -1 }, CONSUMER + 1);
  assertEquals(await waiting, []);
  assertEquals(watchers(), before);
});

Deno.test("slow reads: a follower's fetch returns early, and all partitions still replicate", async () => {
  const cluster = await IdleCluster.withPartitions(30);
  const monotonic = cluster.clock.monotonic.bind(cluster.clock);
  let workedMs = 0;
  cluster.clock.monotonic = () => monotonic() + workedMs;
  const counts: number[] = [];
  cluster.delayResponse = (_from, _to, response) => {
    const { responses = [] } = response as Draft<typeof Fetch.response>;
    const partitions = responses.flatMap(({ partitions }) => partitions!);
    counts.push(partitions.filter(({ records }) => records!.byteLength > 0).length);
    return null;
  };
  const undo = patchMethod(Partition, "read", (read) =>
    function (options: ReadOptions) {
      const info = read.call(this, options);
      if (info.slice !== null) workedMs += 20;
      return info;
    })();
  try {
    for (let index = 0; index < 30; index++) cluster.append(index);
    await cluster.run(1000);
  } finally {
    undo();
  }
  assert(Math.max(...counts) <= 12, `a response had records of ${Math.max(...counts)} partitions`);
  for (let index = 0; index < 30; index++) {
    assertEquals(cluster.replica(1, index).log.highWatermark, 1);
  }
});

Deno.test("acknowledgment: a write fails if the leadership was interrupted before the wait", async () => {
  const cluster = await IdleCluster.withPartitions(1);
  const partition = cluster.replica(1);
  const write = { partition, endOffset: cluster.append(0), leaderEpoch: partition.leaderEpoch };
  await cluster.runUntilIdle();
  const image = partition.image!;
  partition.applyImage({ ...image, leader: 2, leaderEpoch: 1, partitionEpoch: 1 });
  partition.applyImage({ ...image, leader: 1, leaderEpoch: 2, partitionEpoch: 2 });
  const { logs } = cluster.nodes.get(1)!;
  const codes = waitForAcks([write], ACKS_ALL, 1000, logs.manager, cluster.clock);
  logs.endIteration();
  assertEquals(await codes, [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
});
