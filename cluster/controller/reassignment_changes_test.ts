/** Reassignments that are replaced or canceled while they are in progress. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { type ErrorName, errorName } from "../../protocol/errors.ts";
import {
  AlterPartitionReassignmentsRequest,
} from "../../protocol/messages/45_alter_partition_reassignments.ts";
import { AlterPartitionRequest } from "../../protocol/messages/56_alter_partition.ts";
import { requestOf, TestController } from "../testing/test_controller.ts";
import { alterPartition } from "./alter_partition.ts";
import { alterPartitionReassignments } from "./partitions.ts";

const BROKERS = [1, 2, 3, 4, 5];

function clusterWith(replicas: number[], configs: Record<string, string> = {}): TestController {
  const cluster = new TestController({ brokers: BROKERS });
  cluster.createTopic("t", [replicas], configs);
  return cluster;
}

/** Sends one request with an entry for each target. A null target cancels. */
function reassign(cluster: TestController, ...targets: (number[] | null)[]): ErrorName[] {
  const partitions = targets.map((replicas) => ({ partitionIndex: 0, replicas }));
  const request = requestOf(AlterPartitionReassignmentsRequest, {
    topics: [{ name: "t", partitions }],
  });
  const { responses } = cluster.submit((context) => alterPartitionReassignments(request, context));
  return responses![0].partitions!.map(({ errorCode }) => errorName(errorCode!));
}

/** The leader adds a replica to the ISR, unless it is there or no longer assigned. */
function catchUp(cluster: TestController, replica: number): void {
  const { leader, leaderEpoch, partitionEpoch, isr, replicas } = cluster.partition("t");
  if (isr.includes(replica) || !replicas.includes(replica)) return;
  const request = requestOf(AlterPartitionRequest, {
    brokerId: leader,
    brokerEpoch: cluster.image.brokers.get(leader)!.epoch,
    topics: [{
      topicId: cluster.image.topicsByName.get("t")!.id,
      partitions: [{ partitionIndex: 0, leaderEpoch, partitionEpoch, newIsr: [...isr, replica] }],
    }],
  }, 2);
  cluster.submit((context) => alterPartition(request, 2, context));
}

function assignmentOf(cluster: TestController) {
  const { replicas, addingReplicas: adding, removingReplicas: removing } = cluster.partition("t");
  return { replicas, adding, removing };
}

const completed = (replicas: readonly number[]) => ({ replicas, adding: [], removing: [] });

Deno.test("reassigning back to the original replicas ends the reassignment", () => {
  const cluster = clusterWith([1, 2, 3]);
  reassign(cluster, [1, 2, 4]);
  reassign(cluster, [1, 2, 3]);
  assertEquals(assignmentOf(cluster), completed([1, 2, 3]));
});

Deno.test("a replica in the latest target is kept even if an earlier target removed it", () => {
  const cluster = clusterWith([1]);
  reassign(cluster, [2]);
  reassign(cluster, [1, 2]);
  catchUp(cluster, 2);
  assertEquals(assignmentOf(cluster), completed([1, 2]));
});

Deno.test("an old replica stays until the new replicas of both targets are in the ISR", () => {
  const cluster = clusterWith([1, 2]);
  reassign(cluster, [1, 2, 3]);
  reassign(cluster, [1, 3, 4]);
  catchUp(cluster, 4);
  assertEquals(cluster.partition("t").isr, [1, 2, 4]);
  catchUp(cluster, 3);
  assertEquals(assignmentOf(cluster), completed([1, 3, 4]));
});

Deno.test("canceling after a second target restores the original replicas", () => {
  const cluster = clusterWith([1, 2]);
  reassign(cluster, [3, 4]);
  reassign(cluster, [3, 5]);
  reassign(cluster, null);
  assertEquals(assignmentOf(cluster), completed([1, 2]));
});

Deno.test("a second target keeps an adding replica that is the leader until a replacement is in the ISR", () => {
  const cluster = clusterWith([1]);
  reassign(cluster, [2, 3]);
  catchUp(cluster, 2);
  cluster.fence(1);
  reassign(cluster, [4]);
  assertEquals(cluster.partition("t").leader, 2);
  catchUp(cluster, 4);
  assertEquals(assignmentOf(cluster), completed([4]));
});

Deno.test("any series of targets ends with the last one once its replicas catch up", () => {
  const random = new SeededRandom(1);
  const below = (count: number) => Math.floor(random.fraction() * count);
  for (let round = 0; round < 100; round++) {
    const cluster = clusterWith([1, 2, 3]);
    let target: number[] = [];
    for (let step = 0; step < 4; step++) {
      const left = [...BROKERS];
      target = Array.from({ length: 1 + below(4) }, () => left.splice(below(left.length), 1)[0]);
      assertEquals(reassign(cluster, target), ["NONE"]);
      catchUp(cluster, 1 + below(BROKERS.length));
      const { isr, leader, replicas } = cluster.partition("t");
      assert(isr.includes(leader) && isr.every((id) => replicas.includes(id)), `round ${round}`);
    }
    for (const replica of target) catchUp(cluster, replica);
    assertEquals(assignmentOf(cluster), completed(target), `round ${round}`);
  }
});

for (const unclean of ["false", "true"]) {
  Deno.test(`canceling elects the eligible replica, not a stale one (unclean elections: ${unclean})`, () => {
    const cluster = clusterWith([1, 2], {
      "min.insync.replicas": "2",
      "unclean.leader.election.enable": unclean,
    });
    reassign(cluster, [3, 4]);
    catchUp(cluster, 3);
    // Broker 1 misses records that 2 and 3 commit. Broker 2 has all committed records.
    for (const id of [1, 2]) cluster.fence(id);
    for (const id of [1, 2]) cluster.heartbeat(id);
    assertEquals([cluster.partition("t").isr, cluster.partition("t").elr], [[3], [2]]);
    assertEquals(reassign(cluster, null), ["NONE"]);
    const { leader, isr } = cluster.partition("t");
    assertEquals([leader, isr], [2, [2]]);
  });
}

Deno.test("only the first entry for a duplicate partition is applied", () => {
  const cluster = clusterWith([1, 2, 3]);
  assertEquals(reassign(cluster, [1, 2, 3, 4], [1, 2]), ["NONE", "INVALID_REQUEST"]);
  assertEquals(assignmentOf(cluster), { replicas: [1, 2, 3, 4], adding: [4], removing: [] });
});
