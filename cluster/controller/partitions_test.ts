import { assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ElectLeadersRequest } from "../../protocol/messages/43_elect_leaders.ts";
import {
  AlterPartitionReassignmentsRequest,
} from "../../protocol/messages/45_alter_partition_reassignments.ts";
import {
  ListPartitionReassignmentsRequest,
} from "../../protocol/messages/46_list_partition_reassignments.ts";
import { LeaderRecoveryState, recoveryCandidates } from "../image/metadata_image.ts";
import { ignoreFencing } from "../testing/controller_faults.ts";
import { requestOf, TestController } from "../testing/test_controller.ts";
import {
  alterPartitionReassignments,
  electLeaders,
  listPartitionReassignments,
  markRecovered,
} from "./partitions.ts";

const PREFERRED = 0;
const UNCLEAN = 1;

type Partitions = Record<string, number[]>;

/** Runs ElectLeaders and returns the error name for each partition. */
function elect(cluster: TestController, electionType: number, partitions: Partitions | null) {
  const request = requestOf(ElectLeadersRequest, {
    electionType,
    topicPartitions: partitions === null
      ? null
      : Object.entries(partitions).map(([topic, of]) => ({ topic, partitions: of })),
  });
  const response = cluster.submit((context) => electLeaders(request, context));
  return Object.fromEntries(
    response.replicaElectionResults!.flatMap(({ topic, partitionResult }) =>
      partitionResult!.map(({ partitionId, errorCode }): [string, ErrorName] => [
        `${topic}-${partitionId}`,
        errorName(errorCode!),
      ])
    ),
  );
}

/** Returns a three-broker cluster in which t-0 is led by 2 instead of its preferred replica 1. */
function imbalancedCluster(): TestController {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.createTopic("t", [[1, 2], [2, 1]]);
  cluster.fence(1);
  cluster.heartbeat(1);
  joinIsr(cluster, "t", 0, [2, 1]);
  assertEquals(cluster.partition("t").leader, 2);
  return cluster;
}

/** Sets the ISR, as AlterPartition would. */
function joinIsr(cluster: TestController, topic: string, partitionId: number, isr: number[]): void {
  cluster.apply([metadataRecord("PartitionChangeRecord", 2, {
    topicId: cluster.image.topicsByName.get(topic)!.id,
    partitionId,
    isr,
  })]);
}

Deno.test("elections: the preferred replica is elected if it is in the ISR", () => {
  const cluster = imbalancedCluster();
  assertEquals(elect(cluster, PREFERRED, { t: [0, 1] }), {
    "t-0": "NONE",
    "t-1": "ELECTION_NOT_NEEDED",
  });
  const { leader, leaderEpoch } = cluster.partition("t");
  assertEquals([leader, leaderEpoch], [1, 2]);
});

Deno.test("elections: a fenced or out-of-sync preferred replica is not available", () => {
  const cluster = imbalancedCluster();
  cluster.fence(1);
  const before = cluster.records.length;
  assertEquals(elect(cluster, PREFERRED, { t: [0] }), { "t-0": "PREFERRED_LEADER_NOT_AVAILABLE" });
  cluster.heartbeat(1);
  assertEquals(elect(cluster, PREFERRED, { t: [0] }), { "t-0": "PREFERRED_LEADER_NOT_AVAILABLE" });
  assertEquals(cluster.records.length, before + 1);
});

Deno.test("elections: unclean election applies only to leaderless partitions", () => {
  const cluster = new TestController({ brokers: [1, 2], elr: false });
  cluster.createTopic("t", [[1, 2], [2, 1]]);
  cluster.fence(2);
  cluster.fence(1);
  assertEquals(elect(cluster, UNCLEAN, { t: [0] }), { "t-0": "ELIGIBLE_LEADERS_NOT_AVAILABLE" });
  cluster.heartbeat(2);
  assertEquals(cluster.partition("t").leader, -1);
  assertEquals(elect(cluster, UNCLEAN, { t: [0] }), { "t-0": "NONE" });
  const { leader, isr, leaderRecoveryState } = cluster.partition("t");
  assertEquals([leader, isr, leaderRecoveryState], [2, [2], LeaderRecoveryState.RECOVERING]);
  assertEquals(elect(cluster, UNCLEAN, { t: [0] }), { "t-0": "ELECTION_NOT_NEEDED" });
});

Deno.test("elections: unknown topics and partitions get individual errors", () => {
  const cluster = new TestController();
  cluster.createTopic("t");
  assertEquals(elect(cluster, PREFERRED, { none: [0], t: [0, 5] }), {
    "none-0": "UNKNOWN_TOPIC_OR_PARTITION",
    "t-0": "ELECTION_NOT_NEEDED",
    "t-5": "UNKNOWN_TOPIC_OR_PARTITION",
  });
});

Deno.test("elections: a request for all partitions omits those that need no election", () => {
  const cluster = imbalancedCluster();
  assertEquals(elect(cluster, PREFERRED, null), { "t-0": "NONE" });
  assertEquals(elect(cluster, PREFERRED, null), {});
});

Deno.test("elections: rejects an unknown election type", () => {
  const error = assertThrows(() => elect(new TestController(), 2, null), KafkaError);
  assertEquals(error.errorName, "INVALID_REQUEST");
});

interface Reassignment {
  readonly topic?: string;
  readonly partition?: number;
  /** Null cancels the reassignment in progress. */
  readonly replicas: number[] | null;
}

function reassign(
  cluster: TestController,
  { topic = "t", partition = 0, replicas }: Reassignment,
  allowReplicationFactorChange = true,
): [ErrorName, string | null] {
  const request = requestOf(AlterPartitionReassignmentsRequest, {
    allowReplicationFactorChange,
    topics: [{ name: topic, partitions: [{ partitionIndex: partition, replicas }] }],
  });
  const response = cluster.submit((context) => alterPartitionReassignments(request, context));
  assertEquals(response.allowReplicationFactorChange, allowReplicationFactorChange);
  const { errorCode, errorMessage } = response.responses![0].partitions![0];
  return [errorName(errorCode!), errorMessage ?? null];
}

/** Returns the replicas, adding replicas and removing replicas. */
function stateOf(cluster: TestController) {
  const { replicas, addingReplicas, removingReplicas } = cluster.partition("t");
  return [replicas, addingReplicas, removingReplicas];
}

function clusterOfFive(): TestController {
  const cluster = new TestController({ brokers: [1, 2, 3, 4, 5] });
  cluster.createTopic("t", [[1, 2]]);
  return cluster;
}

Deno.test("reassignments: target replicas precede the old ones until they join the ISR", () => {
  const cluster = clusterOfFive();
  assertEquals(reassign(cluster, { replicas: [4, 3] }), ["NONE", null]);
  assertEquals(stateOf(cluster), [[4, 3, 1, 2], [3, 4], [1, 2]]);
  assertEquals(cluster.partition("t").isr, [1, 2]);
});

Deno.test("reassignments: reordering replicas completes immediately", () => {
  const cluster = clusterOfFive();
  reassign(cluster, { replicas: [2, 1] });
  assertEquals(stateOf(cluster), [[2, 1], [], []]);
  assertEquals(cluster.partition("t").leader, 1);
});

Deno.test("reassignments: removing an in-sync replica completes immediately", () => {
  const cluster = clusterOfFive();
  reassign(cluster, { replicas: [2] });
  assertEquals(stateOf(cluster), [[2], [], []]);
  const { leader, isr, leaderEpoch } = cluster.partition("t");
  assertEquals([leader, isr, leaderEpoch], [2, [2], 1]);
});

Deno.test("reassignments: a new reassignment replaces the one in progress", () => {
  const cluster = clusterOfFive();
  reassign(cluster, { replicas: [3, 4] });
  reassign(cluster, { replicas: [3, 5] });
  assertEquals(stateOf(cluster), [[3, 5, 1, 2], [3, 5], [1, 2]]);
});

Deno.test("reassignments: repeating a request changes nothing", () => {
  const cluster = clusterOfFive();
  reassign(cluster, { replicas: [3, 4] });
  const before = cluster.records.length;
  assertEquals(reassign(cluster, { replicas: [3, 4] }), ["NONE", null]);
  assertEquals(cluster.records.length, before);
});

Deno.test("reassignments: canceling restores the original replicas", () => {
  const cluster = clusterOfFive();
  reassign(cluster, { replicas: [3, 4] });
  joinIsr(cluster, "t", 0, [1, 2, 3]);
  assertEquals(reassign(cluster, { replicas: null }), ["NONE", null]);
  assertEquals(stateOf(cluster), [[1, 2], [], []]);
  assertEquals(cluster.partition("t").isr, [1, 2]);
  assertEquals(reassign(cluster, { replicas: null })[0], "NO_REASSIGNMENT_IN_PROGRESS");
});

// Only adding replicas are in the ISR, so reverting would lose records.
Deno.test("reassignments: a cancellation that loses records requires unclean leader election", () => {
  const cluster = clusterOfFive();
  reassign(cluster, { replicas: [3, 4] });
  joinIsr(cluster, "t", 0, [3]);
  const [error, message] = reassign(cluster, { replicas: null });
  assertEquals(error, "INVALID_REPLICA_ASSIGNMENT");
  assertMatch(message!, /unclean leader election/);
  cluster.apply([metadataRecord("ConfigRecord", 0, {
    resourceType: 2,
    resourceName: "t",
    name: "unclean.leader.election.enable",
    value: "true",
  })]);
  assertEquals(reassign(cluster, { replicas: null })[0], "NONE");
  assertEquals(stateOf(cluster), [[1, 2], [], []]);
});

// KAFKA-14424: the reassignment is canceled while the original replicas are dead.
function cancelWithDeadReplicas(): void {
  for (const unclean of ["false", "true"]) {
    const cluster = new TestController({ brokers: [1, 2, 3, 4] });
    cluster.createTopic("t", [[1, 2]], { "unclean.leader.election.enable": unclean });
    reassign(cluster, { replicas: [3, 4] });
    joinIsr(cluster, "t", 0, [1, 2, 3]);
    cluster.fence(1);
    cluster.fence(2);
    assertEquals(cluster.partition("t").leader, 3);
    assertEquals(reassign(cluster, { replicas: null })[0], "INVALID_REPLICA_ASSIGNMENT");
    assertEquals(cluster.partition("t").leader, 3);
    cluster.heartbeat(2);
    const [error] = reassign(cluster, { replicas: null });
    assertEquals(error, unclean === "true" ? "NONE" : "INVALID_REPLICA_ASSIGNMENT");
    assertEquals(cluster.partition("t").leader, unclean === "true" ? 2 : 3);
  }
}

Deno.test("reassignments: canceling never leaves a partition leaderless", cancelWithDeadReplicas);

Deno.test("reassignments: the test detects a revert to dead replicas (KAFKA-14424)", () => {
  const undo = ignoreFencing();
  try {
    assertThrows(cancelWithDeadReplicas);
  } finally {
    undo();
  }
});

Deno.test("reassignments: rejects unknown partitions and invalid replica lists", () => {
  const cluster = clusterOfFive();
  const unknown: Reassignment[] = [
    { topic: "none", replicas: [1] },
    { partition: 1, replicas: [1] },
    { partition: 1, replicas: null },
  ];
  for (const each of unknown) {
    assertEquals(reassign(cluster, each)[0], "UNKNOWN_TOPIC_OR_PARTITION");
  }
  for (const replicas of [[], [9], [1, 1]]) {
    assertEquals(reassign(cluster, { replicas })[0], "INVALID_REPLICA_ASSIGNMENT");
  }
});

Deno.test("reassignments: rejects a replication factor change if the request disallows it", () => {
  const cluster = clusterOfFive();
  const assertRejected = (replicas: number[]) => {
    const [error, message] = reassign(cluster, { replicas }, false);
    assertEquals(error, "INVALID_REPLICATION_FACTOR");
    assertMatch(message!, /changed from 2 to/);
  };
  assertRejected([1]);
  assertRejected([1, 2, 3]);
  assertEquals(reassign(cluster, { replicas: [3, 4] }, false)[0], "NONE");
  // During a reassignment, the replication factor is that of the target replicas.
  assertEquals(reassign(cluster, { replicas: [3, 5] }, false)[0], "NONE");
  assertRejected([3]);
});

function list(cluster: TestController, topics: Partitions | null) {
  const request = requestOf(ListPartitionReassignmentsRequest, {
    topics: topics === null
      ? null
      : Object.entries(topics).map(([name, partitionIndexes]) => ({ name, partitionIndexes })),
  });
  const { errorCode, topics: found } = listPartitionReassignments(request, cluster.context);
  assertEquals(errorCode ?? 0, 0);
  return found!;
}

Deno.test("reassignments: lists reassignments in progress for all or selected topics", () => {
  const cluster = clusterOfFive();
  cluster.createTopic("u", [[1], [1]]);
  assertEquals(list(cluster, null), []);
  reassign(cluster, { replicas: [3, 4] });
  reassign(cluster, { topic: "u", partition: 1, replicas: [2] });
  const t = {
    name: "t",
    partitions: [{
      partitionIndex: 0,
      replicas: [3, 4, 1, 2],
      addingReplicas: [3, 4],
      removingReplicas: [1, 2],
    }],
  };
  const u = {
    name: "u",
    partitions: [{
      partitionIndex: 1,
      replicas: [2, 1],
      addingReplicas: [2],
      removingReplicas: [1],
    }],
  };
  assertEquals<unknown>(list(cluster, null), [t, u]);
  assertEquals<unknown>(list(cluster, { u: [0, 1, 7], none: [0] }), [u]);
  assertEquals(list(cluster, { u: [0], t: [] }), []);
});

Deno.test("markRecovered: updates only the partitions that the broker leads", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  for (const name of ["a", "b", "c"]) cluster.createTopic(name, [[name === "c" ? 2 : 1]]);
  cluster.register(1);
  cluster.heartbeat(1);
  const states = () => ["a", "b", "c"].map((name) => cluster.partition(name).leaderRecoveryState);
  const { RECOVERED, RECOVERING } = LeaderRecoveryState;
  assertEquals(states(), [RECOVERING, RECOVERING, RECOVERED]);
  const epoch = cluster.partition("a").leaderEpoch;
  assertEquals(cluster.recordsOf((context) => markRecovered(2, context)), []);
  assertEquals(cluster.recordsOf((context) => markRecovered(1, context)).length, 2);
  assertEquals(states(), [RECOVERED, RECOVERED, RECOVERED]);
  assertEquals(cluster.partition("a").leaderEpoch, epoch);
});

Deno.test("elections: while replicas compare their logs, only an unclean election is accepted", () => {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.createTopic("t", [[1, 2, 3]]);
  joinIsr(cluster, "t", 0, [1]);
  cluster.fence(1);
  const errors = [UNCLEAN, UNCLEAN, PREFERRED].map((type) =>
    elect(cluster, type, { t: [0] })["t-0"]
  );
  assertEquals(errors, ["NONE", "NONE", "PREFERRED_LEADER_NOT_AVAILABLE"]);
  assertEquals(recoveryCandidates(cluster.partition("t")), [2, 3]);
});

Deno.test("reassignments: an original replica stays until completion, even if it is out of sync", () => {
  const cluster = clusterOfFive();
  cluster.fence(2);
  reassign(cluster, { replicas: [1, 3] });
  assertEquals(stateOf(cluster), [[1, 3, 2], [3], [2]]);
});

Deno.test("reassignments: canceling an addition elects no out-of-sync replica", () => {
  const cluster = clusterOfFive();
  reassign(cluster, { replicas: [1, 2, 3] });
  joinIsr(cluster, "t", 0, [1]);
  cluster.fence(1);
  assertEquals(reassign(cluster, { replicas: null }), ["NONE", null]);
  assertEquals([stateOf(cluster), cluster.partition("t").leader], [[[1, 2], [], []], -1]);
});

Deno.test("reassignments: an unclean cancellation compares logs if ELR is enabled and there is a choice", () => {
  for (
    const [elr, running, leader, ...candidates] of [[true, [1, 2], -1, 1, 2], [true, [2], 2], [
      false,
      [1, 2],
      1,
    ]] as const
  ) {
    const cluster = new TestController({ brokers: [1, 2, 3, 4], elr });
    cluster.createTopic("t", [[1, 2]], { "unclean.leader.election.enable": "true" });
    reassign(cluster, { replicas: [3, 4] });
    joinIsr(cluster, "t", 0, [1, 2, 3]);
    for (const id of [1, 2]) cluster.fence(id);
    for (const id of running) cluster.heartbeat(id);
    reassign(cluster, { replicas: null });
    const partition = cluster.partition("t");
    assertEquals([partition.leader, recoveryCandidates(partition)], [leader, candidates]);
    assertEquals(partition.leaderRecoveryState, LeaderRecoveryState.RECOVERING);
  }
});

Deno.test("elections: the error names the unknown topic or partition", () => {
  const topicPartitions = ["u", "t"].map((topic) => ({ topic, partitions: [9] }));
  const request = requestOf(ElectLeadersRequest, { topicPartitions });
  const { replicaElectionResults } = imbalancedCluster().submit((context) =>
    electLeaders(request, context)
  );
  const messages = replicaElectionResults!.map((each) => each.partitionResult![0].errorMessage);
  assertEquals(messages, ["No such topic as u", "No such partition as t-9"]);
});

Deno.test("reassignments: after an unclean cancellation without a live replica, the next leader is recovering", () => {
  for (const elr of [true, false]) {
    const cluster = new TestController({ brokers: [1, 2, 3, 4], elr });
    cluster.createTopic("t", [[1, 2]], { "unclean.leader.election.enable": "true" });
    reassign(cluster, { replicas: [3, 4] });
    joinIsr(cluster, "t", 0, [1, 2, 3]);
    for (const id of [4, 1, 2, 3]) cluster.fence(id);
    assertEquals(reassign(cluster, { replicas: null }), ["NONE", null]);
    assertEquals(cluster.partition("t").isr, [1]);
    cluster.heartbeat(1);
    const { leader, leaderRecoveryState } = cluster.partition("t");
    assertEquals([leader, leaderRecoveryState], [1, LeaderRecoveryState.RECOVERING]);
  }
});

Deno.test("elections: one request makes at most 10,000 changes", () => {
  const partitions = { t: Array(10_001).fill(0) };
  assertThrows(
    () => elect(imbalancedCluster(), PREFERRED, partitions),
    KafkaError,
    "excessively large",
  );
});
