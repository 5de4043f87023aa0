/** Ways in which quorums have stood still, each with the fault that leads to it. */
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { type Patch, patchAccessor, patchMethod } from "../../lib/testing/patches.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { Leadership } from "./leadership.ts";
import { Quorum } from "./quorum.ts";
import { SimulatedLog } from "./testing/simulated_log.ts";
import { SimulatedQuorum } from "./testing/simulated_quorum.ts";

interface InnerQuorum {
  stand(kind: "prospective" | "candidate", nowMs: number): void;
}

/** Some voters, one of which leads. */
function ledQuorum(members = 3) {
  const quorum = new SimulatedQuorum({ random: new SeededRandom(5), members });
  quorum.slowShare = 0;
  quorum.run(5_000);
  const leader = quorum.members.find((member) => member.quorum!.isLeader)!;
  const others = quorum.members.filter((member) => member !== leader);
  const isolate = ({ id }: { readonly id: number }) => {
    for (const other of quorum.members) {
      quorum.cut.add(`${id}>${other.id}`);
      quorum.cut.add(`${other.id}>${id}`);
    }
  };
  return { quorum, leader, others, isolate };
}

const SCENARIOS: readonly [name: string, fault: string, plant: Patch, run: () => void][] = [
  [
    "a controller that reaches no other gives up (KAFKA-15489)",
    "a leader does not look whether a majority follows",
    patchMethod(Leadership, "isAbandoned", () => () => false),
    () => {
      const { quorum, leader, isolate } = ledQuorum();
      isolate(leader);
      quorum.run(5_000);
      assertEquals(leader.quorum!.isLeader, false);
    },
  ],
  [
    "a voter that was cut off for long comes back without an election (KIP-996)",
    "voters stand without asking whether they would be elected",
    patchMethod(
      Quorum as unknown as { readonly prototype: InnerQuorum },
      "stand",
      (stand) =>
        function (_kind: string, nowMs: number) {
          stand.call(this, "candidate", nowMs);
        },
    ),
    () => {
      const { quorum, leader, others: [follower], isolate } = ledQuorum();
      const { epoch } = leader.quorum!;
      isolate(follower);
      quorum.run(10_000);
      quorum.cut.clear();
      quorum.run(5_000);
      assertEquals([leader.quorum!.isLeader, follower.quorum!.epoch], [true, epoch]);
    },
  ],
  [
    "a leader that dies while it takes itself out can end that (KIP-853)",
    "who is being taken out cannot be elected any more",
    patchAccessor(SimulatedLog, "formerVoters", () => []),
    () => {
      const { quorum, leader, others: [other], isolate } = ledQuorum(2);
      isolate(leader);
      const { epoch } = leader.quorum!;
      leader.disk.log.append([{ epoch, value: null, voters: [other.disk.key] }]);
      quorum.crash(leader, false);
      quorum.cut.clear();
      quorum.start(leader);
      quorum.run(20_000);
      // The other one needs its vote, and does not get it, since it has less.
      assertEquals([leader.quorum!.isLeader, other.quorum!.isLeader], [false, true]);
    },
  ],
];

for (const [name, fault, plant, run] of SCENARIOS) {
  Deno.test(`quorum: ${name}`, run);
  Deno.test(`quorum: it is seen when ${fault}`, () => {
    const undo = plant();
    try {
      assertThrows(run);
    } finally {
      undo();
    }
  });
}
