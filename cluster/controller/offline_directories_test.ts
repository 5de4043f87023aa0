import { assertEquals } from "../../lib/testing/assert.ts";
import { dataOf, idOf, TestCluster, type TestClusterOptions } from "../testing/test_cluster.ts";
import { AssignReplicasToDirsRequest } from "../../protocol/messages/73_assign_replicas_to_dirs.ts";
import { requestOf } from "../testing/test_cluster.ts";
import { assignReplicasToDirs } from "./replica_directories.ts";

const [ONE, TWO] = [idOf(1), idOf(2)];

/** Broker 1 with two directories; the partitions of `t` lie in the second, those of `u` in the first. */
function clusterWith(
  replicas: readonly number[],
  options: TestClusterOptions = {},
): TestCluster {
  const cluster = new TestCluster({ ...options, brokers: replicas.filter((id) => id !== 1) });
  cluster.addBroker(1, { logDirs: [ONE, TWO] });
  const [t, u] = [cluster.createTopic("t", [replicas]), cluster.createTopic("u", [replicas])];
  const request = requestOf(AssignReplicasToDirsRequest, {
    brokerId: 1,
    brokerEpoch: cluster.image.brokers.get(1)!.epoch,
    directories: [[TWO, t], [ONE, u]].map(([id, topicId]) => ({
      id,
      topics: [{ topicId, partitions: [{ partitionIndex: 0 }] }],
    })),
  });
  cluster.decide((context) => assignReplicasToDirs(request, context));
  return cluster;
}

function stateOf(cluster: TestCluster, topic: string) {
  const { leader, leaderEpoch, isr, elr, lastKnownElr } = cluster.partition(topic);
  return { leader, leaderEpoch, isr, elr, lastKnownElr };
}

/** The records that a heartbeat leads to. */
function beat(cluster: TestCluster, offlineLogDirs: string[], fields = {}) {
  const before = cluster.records.length;
  cluster.heartbeat(1, { offlineLogDirs, ...fields });
  return cluster.records.slice(before);
}

Deno.test("offline directory: what lies there alone is left without a leader, the rest as it was", () => {
  const cluster = clusterWith([1]);
  const before = stateOf(cluster, "u");
  const records = beat(cluster, [TWO]);
  assertEquals(records.map(({ type, version }) => `${type} ${version}`), [
    "PartitionChangeRecord 2",
    "BrokerRegistrationChangeRecord 2",
  ]);
  assertEquals(stateOf(cluster, "t"), {
    leader: -1,
    leaderEpoch: 1,
    isr: [],
    elr: [1],
    lastKnownElr: [1],
  });
  assertEquals(stateOf(cluster, "u"), before);
  assertEquals(cluster.image.brokers.get(1)!.directories, [ONE]);
});

Deno.test("offline directory: without eligible leaders the in-sync set keeps its last replica", () => {
  const cluster = clusterWith([1], { elr: false });
  beat(cluster, [TWO]);
  const { leader, isr } = cluster.partition("t");
  assertEquals([leader, isr], [-1, [1]]);
});

Deno.test("offline directory: another replica in sync takes over", () => {
  const cluster = clusterWith([1, 2]);
  beat(cluster, [TWO]);
  const { leader, isr } = cluster.partition("t");
  assertEquals([leader, isr], [2, [2]]);
  assertEquals(cluster.partition("u").leader, 1);
});

Deno.test("offline directory: unclean election does not bring its own broker back", () => {
  const cluster = clusterWith([1], {
    elr: false,
    config: { "unclean.leader.election.enable": "true" },
  });
  beat(cluster, [TWO]);
  assertEquals(cluster.partition("t").leader, -1);
});

Deno.test("offline directory: it is reported once; unknown ones say nothing", () => {
  const cluster = clusterWith([1]);
  beat(cluster, [TWO]);
  assertEquals(beat(cluster, [TWO]), []);
  assertEquals(beat(cluster, [idOf(99)]), []);
});

Deno.test("offline directory: it is left out of what was registered, be it the last one", () => {
  const cluster = clusterWith([1]);
  const changes = dataOf(beat(cluster, [ONE, TWO]), "BrokerRegistrationChangeRecord");
  assertEquals(changes.map(({ logDirs }) => logDirs), [[]]);
  assertEquals(["t", "u"].map((topic) => cluster.partition(topic).leader), [-1, -1]);
});

Deno.test("offline directory: with the directory back, the broker that was stopped in order leads again", () => {
  const cluster = clusterWith([1]);
  const { epoch } = cluster.image.brokers.get(1)!;
  beat(cluster, [TWO]);
  cluster.heartbeat(1, { wantShutDown: true });
  cluster.register(1, { logDirs: [ONE, TWO], previousBrokerEpoch: epoch });
  cluster.heartbeat(1);
  for (const topic of ["t", "u"]) {
    const { leader, isr, elr, lastKnownElr } = cluster.partition(topic);
    assertEquals([leader, isr, elr, lastKnownElr], [1, [1], [], []], topic);
  }
});

Deno.test("offline directory: while the directory is not back, its replicas stay without a leader", () => {
  const cluster = clusterWith([1]);
  beat(cluster, [TWO]);
  cluster.register(1, { logDirs: [ONE] });
  cluster.heartbeat(1);
  assertEquals(["t", "u"].map((topic) => cluster.partition(topic).leader), [-1, 1]);
  // The directory was not stopped in order, so the broker says that it was not.
  cluster.register(1, { logDirs: [ONE, TWO] });
  cluster.heartbeat(1);
  assertEquals(["t", "u"].map((topic) => cluster.partition(topic).leader), [1, 1]);
});

Deno.test("offline directory: from before directories were assigned, nothing is known of them", () => {
  const cluster = new TestCluster({ metadataVersion: 16, elr: false });
  cluster.createTopic("t");
  assertEquals(beat(cluster, [idOf(1001)]), []);
});
