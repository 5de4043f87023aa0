import { assertEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { AlterPartitionRequest } from "../../../protocol/messages/56_alter_partition.ts";
import { ConfigResourceType, NO_LEADER, recoveryCandidates } from "../../image/metadata_image.ts";
import { idOf, requestOf, TestController } from "../../testing/test_controller.ts";
import { alterPartition } from "../alter_partition.ts";
import { type ConfigResource, incrementalAlterConfigs, legacyAlterConfigs } from "../configs.ts";
import { RECORDS_PER_REQUEST_MAX } from "../operation.ts";

const MIN_ISR = "min.insync.replicas";
const CLUSTER: ConfigResource = { type: ConfigResourceType.BROKER, name: "" };
const TOPIC: ConfigResource = { type: ConfigResourceType.TOPIC, name: "t" };

/** Sets the minimum of each resource in one request; null deletes it. */
function setMinIsr(cluster: TestController, ...values: [ConfigResource, number | null][]): void {
  const changes = values.map(([resource, value]) => {
    const operation = value === null ? { delete: true } as const : { set: String(value) };
    return { resource, operations: new Map([[MIN_ISR, operation]]) };
  });
  const results = cluster.submit((context) => incrementalAlterConfigs(changes, context));
  assertEquals(results.map(({ errorMessage }) => errorMessage), values.map(() => null));
}

/** Topic `t` has replicas 1, 2 and 3. The brokers in `fenced` are fenced in that order. */
function clusterWith(minIsr: number, fenced: readonly number[]): TestController {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.createTopic("t", [[1, 2, 3]], { [MIN_ISR]: String(minIsr) });
  for (const id of fenced) cluster.fence(id);
  return cluster;
}

const CHANGES: Record<string, (cluster: TestController) => void> = {
  "raising the topic's minimum": (cluster) => setMinIsr(cluster, [TOPIC, 3]),
  "lowering the topic's minimum": (cluster) => setMinIsr(cluster, [TOPIC, 1]),
  "deleting the topic's minimum": (cluster) => setMinIsr(cluster, [TOPIC, null]),
  "setting the cluster default": (cluster) => setMinIsr(cluster, [CLUSTER, 2]),
  "changing both in one request": (cluster) => setMinIsr(cluster, [TOPIC, null], [CLUSTER, 3]),
  "replacing all topic configs": (cluster) => {
    const changes = [{ resource: TOPIC, operations: new Map() }];
    cluster.submit((context) => legacyAlterConfigs(changes, context));
  },
};

for (const [name, change] of Object.entries(CHANGES)) {
  Deno.test(`min ISR: after ${name}, a leaderless partition elects an ELR member`, () => {
    const cluster = clusterWith(2, [3, 2, 1]);
    change(cluster);
    cluster.heartbeat(3);
    assertEquals(cluster.partition("t").leader, NO_LEADER, "3 left while records were committed");
    cluster.heartbeat(2);
    assertEquals(cluster.partition("t").leader, 2);
  });

  Deno.test(`min ISR: after ${name}, replicas that stopped uncleanly still compare logs`, () => {
    const cluster = clusterWith(2, [3, 2, 1]);
    for (const id of [1, 2]) cluster.register(id);
    change(cluster);
    assertEquals(recoveryCandidates(cluster.partition("t")).toSorted(), [1, 2]);
  });
}

Deno.test("min ISR: a sole replica is re-elected after the default is set to any value", () => {
  for (const value of [1, 2]) {
    const cluster = new TestController({ brokers: [1, 2] });
    setMinIsr(cluster, [CLUSTER, 1]);
    cluster.createTopic("t", [[2]]);
    cluster.fence(2);
    setMinIsr(cluster, [CLUSTER, value]);
    cluster.addBroker(2);
    assertEquals(cluster.partition("t").leader, 2);
  }
});

Deno.test("min ISR: the ELR is kept if and only if the leader still cannot commit", () => {
  const elrAfter = (from: number, to: number) => {
    const cluster = clusterWith(from, [3, 2]);
    setMinIsr(cluster, [TOPIC, to]);
    return cluster.partition("t").elr.toSorted();
  };
  assertEquals(elrAfter(2, 3), [2]);
  assertEquals(elrAfter(3, 2), [2, 3]);
  assertEquals(elrAfter(2, 1), []);
  assertEquals(elrAfter(1, 2), []);
});

Deno.test("min ISR: a leader that has not seen a raised minimum cannot change the ISR", () => {
  for (const resource of [TOPIC, CLUSTER]) {
    const cluster = new TestController({ brokers: [1, 2] });
    const topicId = cluster.createTopic("t", [[1, 2]]);
    const { leaderEpoch, partitionEpoch } = cluster.partition("t");
    setMinIsr(cluster, [resource, 2]);
    const request = requestOf(AlterPartitionRequest, {
      brokerId: 1,
      brokerEpoch: cluster.image.brokers.get(1)!.epoch,
      topics: [{
        topicId,
        partitions: [{ partitionIndex: 0, leaderEpoch, partitionEpoch, newIsr: [1] }],
      }],
    }, 2);
    const { topics } = cluster.submit((context) => alterPartition(request, 2, context));
    assertEquals(topics![0].partitions![0].errorCode, ErrorCode.INVALID_UPDATE_VERSION);
    assertEquals(cluster.partition("t").leaderEpoch, leaderEpoch);
  }
});

Deno.test("min ISR: an unchanged or lower minimum writes no record for a healthy partition", () => {
  const cluster = clusterWith(2, []);
  const { partitionEpoch } = cluster.partition("t");
  setMinIsr(cluster, [CLUSTER, 3]);
  setMinIsr(cluster, [TOPIC, 1]);
  assertEquals(cluster.partition("t").partitionEpoch, partitionEpoch);
});

Deno.test("min ISR: the number of leaderless partitions does not limit the change", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  const assignments = Array.from({ length: RECORDS_PER_REQUEST_MAX / 2 + 1 }, () => [2]);
  for (const name of ["a", "b"]) cluster.createTopic(name, assignments);
  cluster.fence(2);
  setMinIsr(cluster, [CLUSTER, 2]);
  assertEquals(cluster.partition("b", assignments.length - 1).elr, [2]);
});

Deno.test("min ISR: after lowering it to 1, electing an ELR member clears the ELR", () => {
  const cluster = clusterWith(2, [3, 2, 1]);
  setMinIsr(cluster, [TOPIC, 1]);
  cluster.heartbeat(1);
  assertEquals(cluster.partition("t").elr, [], "broker 1 now commits alone");
  cluster.fence(1);
  cluster.heartbeat(2);
  assertEquals(cluster.partition("t").leader, NO_LEADER);
});

Deno.test("min ISR: no ELR record is written for another config or topic, or with ELR disabled", () => {
  for (
    const [elr, key, ...added] of [
      [true, MIN_ISR, "ClearElrRecord", "PartitionChangeRecord"],
      [true, "retention.ms"],
      [false, MIN_ISR],
    ] as const
  ) {
    const cluster = new TestController({ elr });
    for (const name of ["t", "other"]) cluster.createTopic(name);
    cluster.fence(1);
    const changes = [{ resource: TOPIC, operations: new Map([[key, { set: "2" }]]) }];
    const records = cluster.recordsOf((context) => incrementalAlterConfigs(changes, context));
    assertEquals(records.map(({ type }) => type), ["ConfigRecord", ...added]);
  }
});

Deno.test("min ISR: a partition without a leader or candidates is not changed", () => {
  const cluster = clusterWith(1, [3, 2, 1]);
  cluster.register(1, { logDirs: [idOf(99)] });
  const before = cluster.partition("t");
  setMinIsr(cluster, [TOPIC, 2]);
  assertEquals(cluster.partition("t"), before);
});
