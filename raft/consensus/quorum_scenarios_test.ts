/** Known Raft liveness failures. Each scenario also runs with the injected bug that causes it. */
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import {
  assertDetected,
  type Patch,
  patchAccessor,
  patchMethod,
} from "../../lib/testing/patches.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { QuorumLeadership } from "./leadership.ts";
import { Quorum } from "./quorum.ts";
import { SimulatedLog } from "./testing/simulated_log.ts";
import { SimulatedQuorum } from "./testing/simulated_quorum.ts";

interface InnerQuorum {
  startElection: Quorum["startElection"];
}

/** Returns a quorum with an elected leader. */
function quorumWithLeader(members = 3) {
  const quorum = new SimulatedQuorum({ random: new SeededRandom(5), members });
  quorum.slowRate = 0;
  quorum.run(5_000);
  const leader = quorum.members.find((member) => member.quorum!.isLeader)!;
  const others = quorum.members.filter((member) => member !== leader);
  const isolate = ({ id }: { readonly id: number }) => {
    for (const other of quorum.members) {
      quorum.blockedLinks.add(`${id}>${other.id}`);
      quorum.blockedLinks.add(`${other.id}>${id}`);
    }
  };
  return { quorum, leader, others, isolate };
}

const SCENARIOS: readonly [name: string, fault: string, inject: Patch, run: () => void][] = [
  [
    "an isolated leader resigns (KAFKA-15489)",
    "the leader skips check quorum",
    patchMethod(QuorumLeadership, "hasLostMajority", () => () => false),
    () => {
      const { quorum, leader, isolate } = quorumWithLeader();
      isolate(leader);
      quorum.run(5_000);
      assertEquals(leader.quorum!.isLeader, false);
    },
  ],
  [
    "a voter rejoins after a long network partition without forcing an election (KIP-996)",
    "voters skip the pre-vote",
    patchMethod(
      Quorum as unknown as { readonly prototype: InnerQuorum },
      "startElection",
      (startElection) =>
        function (_kind: string, nowMs: number) {
          startElection.call(this, "candidate", nowMs);
        },
    ),
    () => {
      const { quorum, leader, others: [follower], isolate } = quorumWithLeader();
      const { epoch } = leader.quorum!;
      isolate(follower);
      quorum.run(10_000);
      quorum.blockedLinks.clear();
      quorum.run(5_000);
      assertEquals([leader.quorum!.isLeader, follower.quorum!.epoch], [true, epoch]);
    },
  ],
  [
    "a leader that crashes while removing itself can complete the removal (KIP-853)",
    "a voter with an uncommitted removal cannot be elected",
    patchAccessor(SimulatedLog, "formerVoters", () => []),
    () => {
      const { quorum, leader, others: [other], isolate } = quorumWithLeader(2);
      isolate(leader);
      const { epoch } = leader.quorum!;
      leader.disk.log.append([{ epoch, value: null, voters: [other.disk.key] }]);
      quorum.crash(leader, false);
      quorum.blockedLinks.clear();
      quorum.start(leader);
      quorum.run(20_000);
      // The other voter needs the old leader's vote, but is denied it because its log is shorter.
      assertEquals([leader.quorum!.isLeader, other.quorum!.isLeader], [false, true]);
    },
  ],
];

for (const [name, fault, inject, run] of SCENARIOS) {
  Deno.test(`quorum: ${name}`, run);
  Deno.test(`quorum: scenario detects an injected bug: ${fault}`, () => {
    const undo = inject();
    try {
      assertDetected(assertThrows(run));
    } finally {
      undo();
    }
  });
}
