import { ClusterClient } from "../../../client/cluster.ts";
import { NodeSyncCheck } from "../../../client/admin/node_sync.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { FakeBroker } from "../../../peers/testing/fake_broker.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { DescribeLogDirs } from "../../../protocol/messages/35_describe_log_dirs.ts";
import { ListPartitionReassignments } from "../../../protocol/messages/46_list_partition_reassignments.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { DescribeCluster } from "../../../protocol/messages/60_describe_cluster.ts";
import { run } from "../../testing/run.ts";

const IN_SYNC = { leaderId: 1, replicaNodes: [1, 2], isrNodes: [1, 2], offlineReplicas: [] };

/** Node 1 is the bootstrap broker and active controller, 2 is a broker, and 3 is a controller-only voter. */
function fakeCluster() {
  const bootstrap = FakeBroker.listen();
  const restarted = FakeBroker.listen();
  const state = {
    /** Partition t-0 as node 2 knows it. Node 1 always reports it as in sync. */
    partition: {} as { leaderId?: number; isrNodes?: number[]; offlineReplicas?: number[] },
    adding: [] as number[],
    fenced: [] as number[],
    stale: [] as number[],
  };
  const brokers = [bootstrap, restarted].map(({ port }, i) => {
    return { nodeId: i + 1, brokerId: i + 1, host: "127.0.0.1", port };
  });
  const metadata = (partition: typeof state.partition) => ({
    brokers,
    topics: [{ name: "t", partitions: [{ partitionIndex: 0, ...IN_SYNC, ...partition }] }],
  });
  const replica = (replicaId: number) => {
    const timestamp = state.stale.includes(replicaId) ? 999 : 1000;
    return { replicaId, lastFetchTimestamp: timestamp, lastCaughtUpTimestamp: timestamp };
  };
  restarted.on(Metadata, () => metadata(state.partition));
  bootstrap
    .on(Metadata, () => metadata({}))
    .on(DescribeCluster, () => ({
      brokers: brokers.map((each) => ({ ...each, isFenced: state.fenced.includes(each.nodeId) })),
    }))
    .on(DescribeQuorum, () => ({
      topics: [{
        topicName: "__cluster_metadata",
        partitions: [{ leaderId: 1, currentVoters: [1, 3].map(replica), observers: [replica(2)] }],
      }],
    }))
    .on(ListPartitionReassignments, () => ({
      topics: [{ name: "t", partitions: [{ partitionIndex: 0, addingReplicas: state.adding }] }],
    }));
  return {
    state,
    bootstrap,
    restarted,
    wait: (...args: string[]) => run("cluster", "wait", ...args, "-b", bootstrap.address),
    async [Symbol.asyncDispose]() {
      for (const broker of [bootstrap, restarted]) await broker[Symbol.asyncDispose]();
    },
  };
}

Deno.test("cluster wait: reports why a node is not in sync", async () => {
  const notInIsr = "node 2 is not in the ISR of t-0";
  const cases: [number[], Partial<ReturnType<typeof fakeCluster>["state"]>, string | null][] = [
    [[], {}, null],
    [[2], { partition: { isrNodes: [1] } }, notInIsr],
    [[], { partition: { isrNodes: [1] } }, notInIsr],
    [[1], { partition: { isrNodes: [1] } }, null],
    [[2], { partition: { isrNodes: [1] }, adding: [2] }, null],
    [[2], { partition: { leaderId: -1 } }, notInIsr],
    [[2], { partition: { offlineReplicas: [2] } }, notInIsr],
    [[2], { fenced: [2] }, "node 2 is fenced or down"],
    [[2], { stale: [2] }, "node 2 has not caught up with the metadata log"],
    [[3], {}, null],
    [[], { stale: [3] }, "node 3 has not caught up with the metadata log"],
    [[9], {}, "node 9 is neither a registered broker nor a voter"],
  ];
  for (const [ids, state, expected] of cases) {
    await using fake = fakeCluster();
    using client = new ClusterClient({ bootstrapServers: fake.bootstrap.address });
    Object.assign(fake.state, state);
    const reason = await new NodeSyncCheck(client, ids).pendingReason();
    assertEquals(reason, expected, JSON.stringify([ids, state]));
  }
});

Deno.test("cluster wait: reports how much a lagging node must still copy", async () => {
  await using fake = fakeCluster();
  using client = new ClusterClient({ bootstrapServers: fake.bootstrap.address });
  const logOf = (mebibytes: number) => ({
    results: [{ topics: [{ name: "t", partitions: [{ partitionSize: mebibytes * 2 ** 20 }] }] }],
  });
  fake.state.partition = { isrNodes: [1] };
  fake.bootstrap.on(DescribeLogDirs, () => logOf(130));
  fake.restarted.on(DescribeLogDirs, () => logOf(30));
  assertEquals(
    await new NodeSyncCheck(client, []).pendingReason(),
    "node 2 is not in the ISR of t-0, and must still copy about 100 MiB",
  );
});

Deno.test("cluster wait: polls until the node has joined the ISR", async () => {
  await using fake = fakeCluster();
  fake.state.partition = { isrNodes: [1] };
  fake.bootstrap.on(ListPartitionReassignments, () => {
    fake.state.partition = {};
    return { topics: [] };
  });
  assertEquals(await fake.wait("2"), { code: 0, out: "Node 2 is in sync.\n", err: "" });
  assertEquals(fake.restarted.requestsOf(Metadata).length, 2);
});

Deno.test("cluster wait: prints why it is still waiting, also without a terminal", async () => {
  await using fake = fakeCluster();
  let polls = 0;
  fake.state.partition = { isrNodes: [1] };
  fake.bootstrap.on(ListPartitionReassignments, () => {
    if (++polls === 10) fake.state.partition = {};
    return { topics: [] };
  });
  const { code, err } = await fake.wait("2");
  assertEquals(code, 0);
  assertStringIncludes(err, "node 2 is not in the ISR of t-0");
});

Deno.test("cluster wait: retries retriable errors until the timeout, and fails on others", async () => {
  await using fake = fakeCluster();
  fake.bootstrap.on(DescribeQuorum, () => ({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }));
  const timedOut = await fake.wait("2", "--timeout", "1");
  assertEquals(timedOut.code, 1);
  assertStringIncludes(timedOut.err, "timed out after 1 s");
  fake.bootstrap.on(DescribeQuorum, () => ({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }));
  const denied = await fake.wait("2");
  assertEquals([denied.code, denied.err.includes("timed out")], [1, false]);
  assertEquals((await fake.wait("two")).code, 2);
});

Deno.test("cluster wait: times out while a request is in flight", async () => {
  await using fake = fakeCluster();
  const response = Promise.withResolvers<Record<string, never>>();
  fake.bootstrap.on(DescribeQuorum, () => response.promise);
  const { code, err } = await fake.wait("--timeout", "1");
  response.resolve({});
  assertEquals(code, 1);
  assertStringIncludes(err, "no response from the active controller");
});
