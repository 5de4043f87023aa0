import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { FakeBroker } from "../../../peers/testing/fake_broker.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import { ListPartitionReassignments } from "../../../protocol/messages/46_list_partition_reassignments.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { DescribeCluster } from "../../../protocol/messages/60_describe_cluster.ts";
import { UnregisterBroker } from "../../../protocol/messages/64_unregister_broker.ts";
import { AddRaftVoter } from "../../../protocol/messages/80_add_raft_voter.ts";
import { RemoveRaftVoter } from "../../../protocol/messages/81_remove_raft_voter.ts";
import { lines, run } from "../../testing/run.ts";

const DIRECTORY = "AAAAAAAAAAAAAAAAAAAABg";

interface FakePartition {
  replicas: number[];
  leader: number;
}

/**
 * A broker that speaks for a cluster: nodes 1 to `count`, of which some are down, and the partitions of a
 * topic `t`. What is asked for happens at once.
 */
function fakeCluster(count: number, partitions: FakePartition[], down: readonly number[] = []) {
  const ids = Array.from({ length: count }, (_, i) => i + 1);
  const inSync = (replicas: readonly number[]) => replicas.filter((id) => !down.includes(id));
  const state = (replicaId: number, logEndOffset: number) => ({
    replicaId,
    logEndOffset,
    replicaDirectoryId: DIRECTORY,
  });
  const broker = FakeBroker.listen();
  broker
    .on(DescribeCluster, () => ({
      clusterId: DIRECTORY,
      brokers: ids.map((brokerId) => ({
        brokerId,
        host: "127.0.0.1",
        port: broker.port,
        isFenced: down.includes(brokerId),
      })),
    }))
    .on(Metadata, () => ({
      brokers: ids.map((nodeId) => ({ nodeId, host: "127.0.0.1", port: broker.port })),
      topics: [{
        name: "t",
        partitions: partitions.map(({ replicas, leader }, partitionIndex) => ({
          partitionIndex,
          leaderId: leader,
          replicaNodes: replicas,
          isrNodes: inSync(replicas),
        })),
      }],
    }))
    .on(DescribeQuorum, () => ({
      topics: [{
        topicName: "__cluster_metadata",
        partitions: [{
          leaderId: 1,
          leaderEpoch: 7,
          highWatermark: 90,
          currentVoters: ids.slice(0, 3).map((id) => state(id, down.includes(id) ? 60 : 90)),
          observers: ids.slice(3).map((id) => state(id, 89)),
        }],
      }],
      nodes: [{ nodeId: 1, listeners: [{ name: "CTL", host: "127.0.0.1", port: 1 }] }],
    }))
    .on(ListPartitionReassignments, () => ({ topics: [] }))
    .on(AlterPartitionReassignments, ({ topics }) => {
      for (const { partitions: changed } of topics) {
        for (const { partitionIndex, replicas } of changed) {
          const partition = partitions[partitionIndex];
          partition.replicas = replicas!;
          if (!replicas!.includes(partition.leader)) partition.leader = inSync(replicas!)[0];
        }
      }
      return {};
    })
    .on(ElectLeaders, ({ topicPartitions }) => ({
      replicaElectionResults: topicPartitions!.map(({ topic, partitions: wanted }) => ({
        topic,
        partitionResult: wanted.map((partitionId) => {
          partitions[partitionId].leader = partitions[partitionId].replicas[0];
          return { partitionId, errorCode: ErrorCode.NONE };
        }),
      })),
    }))
    .on(UnregisterBroker, () => ({}))
    .on(AddRaftVoter, () => ({}))
    .on(RemoveRaftVoter, () => ({}));
  const cluster = (...args: string[]) => run("cluster", ...args, "-b", broker.address);
  return { broker, cluster, [Symbol.asyncDispose]: () => broker[Symbol.asyncDispose]() };
}

const led = (...replicas: number[]): FakePartition => ({ replicas, leader: replicas[0] });

Deno.test("cluster status: a voter that does not fetch is listed, and another directory does not hide it", async () => {
  await using made = fakeCluster(3, []);
  const fetched = (
    replicaId: number,
    lastFetchTimestamp: number,
    replicaDirectoryId = DIRECTORY,
  ) => (
    { replicaId, replicaDirectoryId, lastFetchTimestamp, logEndOffset: 90 }
  );
  const quorum = {
    leaderId: 1,
    currentVoters: [fetched(1, 60_000), fetched(2, 10_000), fetched(3, 59_500)],
    observers: [2, 3].map((id) => fetched(id, 59_900, "AAAAAAAAAAAAAAAAAAAABw")),
  };
  made.broker.on(DescribeQuorum, () => ({ topics: [{ partitions: [quorum] }] }));
  const status = JSON.parse((await made.cluster("status", "--json")).out);
  const roles = status.nodes.map(({ role }: { role: string }) => role);
  assertEquals(roles, ["controller", "observer", "voter"]);
  assertEquals(status.votersNotFetching, [{ id: 2, directoryId: DIRECTORY }]);
  const { out } = await made.cluster("status");
  assertStringIncludes(out, `voters not fetching: 1 of 3\n  node 2  directory ${DIRECTORY}\n`);
});

Deno.test("cluster status: nodes, controller, and partitions that lack something", async () => {
  const partitions = [led(1, 2), led(3, 1), { replicas: [2], leader: -1 }];
  await using made = fakeCluster(4, partitions, [2]);
  const { code, out } = await made.cluster("status");
  assertEquals(code, 0);
  const [head, header, ...rest] = lines(out);
  assertEquals(head, `cluster ${DIRECTORY}  controller 1 (epoch 7)  4 nodes  3 partitions`);
  assert(header.startsWith("NODE  ADDRESS"), header);
  const cells = rest.slice(0, 4).map((line) => line.trim().split(/ +/).toSpliced(1, 1).join(" "));
  assertEquals(cells, [
    "1 - up controller 0 1 2 0",
    "2 - down voter 30 0 2 2",
    "3 - up voter 0 1 1 0",
    "4 - up observer 1 0 0 0",
  ]);
  assertEquals(rest.slice(4), [
    "offline partitions: 1",
    "  t-2  leader none  replicas 2  in sync none",
    "under-replicated partitions: 1",
    "  t-0  leader 1  replicas 1,2  in sync 1",
  ]);
  const json = JSON.parse((await made.cluster("status", "--json")).out);
  assertEquals([json.controller, json.partitions, json.nodes.length], [1, 3, 4]);
  assertEquals(json.offline, [
    { topic: "t", partition: 2, leader: null, replicas: [2], inSync: [] },
  ]);
});

Deno.test("cluster status: without a controller, what was known last", async () => {
  await using made = fakeCluster(3, [led(1, 2)]);
  made.broker.on(DescribeQuorum, () => ({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }));
  const { code, out, err } = await made.cluster("status");
  assertEquals([code, lines(out)[0]], [
    0,
    `cluster ${DIRECTORY}  no controller  3 nodes  1 partition`,
  ]);
  assertStringIncludes(err, "most controllers do not answer");
  assertEquals(JSON.parse((await made.cluster("status", "--json")).out).controller, null);
  const added = await made.cluster("add-voter", "4", "10.0.0.4:9093");
  assertStringIncludes(added.err, "most controllers do not answer; start them first");
});

Deno.test("cluster rebalance: shows what would change, and does it", async () => {
  const partitions = [led(1), led(1), led(1), led(1)];
  await using made = fakeCluster(2, partitions);
  const dry = await made.cluster("rebalance", "--dry-run");
  assertEquals(lines(dry.out).at(-1), "Would change: 2 partitions, 2 replicas to copy.");
  assertEquals(partitions.filter(({ replicas }) => replicas[0] === 2), []);
  const { code, out } = await made.cluster("rebalance");
  assertEquals([code, lines(out).length], [0, 3], out);
  assertEquals(partitions.filter(({ replicas }) => replicas[0] === 2).length, 2);
  const again = await made.cluster("rebalance");
  assertEquals(again.out, "Changed: 0 partitions, 0 replicas to copy; 0 leaders elected.\n");
});

Deno.test("cluster rebalance: has the first replicas lead again", async () => {
  const partitions = [{ replicas: [1, 2], leader: 2 }, { replicas: [2, 1], leader: 2 }];
  await using made = fakeCluster(2, partitions);
  const { out } = await made.cluster("rebalance");
  assertEquals(out, "Changed: 0 partitions, 0 replicas to copy; 1 leader elected.\n");
  assertEquals(partitions.map(({ leader }) => leader), [1, 2]);
});

Deno.test("cluster rebalance: leaves alone what is on a node that is down", async () => {
  const partitions = [led(1, 3), led(1), led(1), { replicas: [3], leader: -1 }];
  await using made = fakeCluster(3, partitions, [3]);
  const { err } = await made.cluster("rebalance");
  assertStringIncludes(err, "what is on nodes that are down stays there: 3");
  assertStringIncludes(err, "offline partitions cannot be copied and stay as they are: t-3");
  assertEquals([partitions[0].replicas.includes(3), partitions[3].replicas], [true, [3]]);
});

Deno.test("cluster drain: brings what a node has to the others, where there are enough", async () => {
  const partitions = [led(1, 3), led(3, 2), led(2, 1)];
  await using made = fakeCluster(3, partitions);
  assertEquals((await made.cluster("drain", "3")).code, 0);
  assertEquals(partitions.map(({ replicas }) => replicas.toSorted()), [[1, 2], [1, 2], [1, 2]]);
  partitions[0].replicas = [1, 2, 3];
  const none = await made.cluster("drain", "1");
  assertEquals(none.code, 1);
  assertStringIncludes(none.err, "add a node first");
  const unknown = await made.cluster("drain", "9");
  assertEquals([unknown.code, unknown.err], [1, "takhin: there is no node 9, only 1,2,3\n"]);
});

Deno.test("cluster add-voter, remove-voter: with the directory id that the quorum knows", async () => {
  await using made = fakeCluster(4, []);
  const added = await made.cluster("add-voter", "4", "10.0.0.4:9093");
  assertEquals(added.out, "Node 4 has a vote.\n");
  const [{ voterId, voterDirectoryId, listeners: [{ name, host, port }] }] = made.broker
    .requestsOf(AddRaftVoter);
  assertEquals([voterId, voterDirectoryId], [4, DIRECTORY]);
  assertEquals([name, host, port], ["CTL", "10.0.0.4", 9093]);
  assertEquals((await made.cluster("add-voter", "3", "10.0.0.3:9093")).code, 1);
  assertEquals((await made.cluster("add-voter", "4")).code, 2);

  assertEquals((await made.cluster("remove-voter", "2")).code, 0);
  assertEquals(made.broker.requestsOf(RemoveRaftVoter)[0].voterId, 2);
  assertEquals((await made.cluster("remove-voter", "4")).err, "takhin: node 4 has no vote\n");
  assertEquals((await made.cluster("remove-voter", "four")).code, 2);
});

Deno.test("cluster unregister: only a node that is down", async () => {
  await using made = fakeCluster(3, [], [3]);
  assertEquals((await made.cluster("unregister", "3")).out, "Node 3 is forgotten.\n");
  const running = await made.cluster("unregister", "2");
  assertStringIncludes(running.err, "node 2 is running and would register again; stop it first");
  assertEquals(made.broker.requestsOf(UnregisterBroker).length, 1);
});
