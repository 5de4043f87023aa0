/** Follower fetching: consumers read from a replica in their rack (KIP-392). */
import { assertEquals } from "../../lib/testing/assert.ts";
import { Fetch, FetchRequest } from "../../protocol/messages/01_fetch.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { valuesIn } from "../../storage/testing/test_log.ts";
import type { LogSlice } from "../../storage/log/log_slice.ts";
import { requestOf } from "../../cluster/testing/test_controller.ts";
import { ReplicaCluster } from "../../tests/support/replication/replica_cluster.ts";
import { RACK_AWARE_SELECTOR } from "./replica_selector.ts";

const ACKS_ALL = -1;
/** The consumer's ID, which no node uses. */
const CONSUMER = 100;

/** Starts three nodes in different racks. Node 1 is the leader. */
async function startCluster(configs: Record<string, string>): Promise<ReplicaCluster> {
  const racks = { 1: "a", 2: "b", 3: "c" };
  const cluster = await new ReplicaCluster({ racks, configs }).startAll();
  cluster.createTopic("t", [[1, 2, 3]]);
  await cluster.runUntilIdle();
  cluster.nodes.get(1)!.partition("t")!.append(textBatch(["x", "y"]), "client", ACKS_ALL);
  await cluster.runUntilIdle();
  return cluster;
}

/**
 * Fetches from `node` as a consumer in `rackId`, and returns the records and the preferred read
 * replica.
 */
async function read(cluster: ReplicaCluster, node: number, rackId: string, fetchOffset = 0) {
  const { id: topicId } = cluster.controller.image.topicsByName.get("t")!;
  const request = requestOf(FetchRequest, {
    rackId,
    maxBytes: 1000,
    topics: [{ topicId, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] }],
  }, 17);
  const response = await cluster.nodes.get(node)!.handle(CONSUMER, Fetch, 17, request);
  const [{ errorCode = 0, records, preferredReadReplica }] = response.responses![0].partitions!;
  const values = records instanceof Uint8Array ? [] : valuesIn(records as LogSlice);
  return { errorCode, values, preferredReadReplica };
}

const RACK_AWARE = { "replica.selector.class": RACK_AWARE_SELECTOR };

Deno.test("replica selector: a consumer is redirected to the replica in its rack, which has all records", async () => {
  const cluster = await startCluster(RACK_AWARE);
  const redirected = { errorCode: 0, values: [], preferredReadReplica: 2 };
  assertEquals(await read(cluster, 1, "b"), redirected);
  const served = { errorCode: 0, values: ["x", "y"], preferredReadReplica: -1 };
  assertEquals(await read(cluster, 2, "b"), served, "without advancing the clock");
  for (const rack of ["a", "", "nowhere"]) assertEquals(await read(cluster, 1, rack), served);
});

Deno.test("replica selector: a replica that is out of sync is not selected", async () => {
  const cluster = await startCluster(RACK_AWARE);
  cluster.isolate(2);
  cluster.fence(2);
  assertEquals((await read(cluster, 1, "b")).preferredReadReplica, -1);
  assertEquals((await read(cluster, 1, "c")).preferredReadReplica, 3);
});

Deno.test("replica selector: consumers read from the leader by default", async () => {
  const cluster = await startCluster({});
  assertEquals((await read(cluster, 1, "b")).values, ["x", "y"]);
});
