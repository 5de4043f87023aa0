import { assert, assertEquals } from "../lib/testing/assert.ts";
import { testModelBug } from "../lib/testing/planted_bugs.ts";
import { seedsOf } from "../lib/testing/runs.ts";
import { SeededRandom } from "../lib/testing/seeded_random.ts";
import { type TestMember, TestQuorum } from "./testing/test_quorum.ts";

/** The number of runs and the first seed, for example `REPLICATION_RUNS=500 REPLICATION_SEED=7`. */
const SEEDS = seedsOf("REPLICATION", 12);

const STEPS = 25;

/** An injected bug must be detected within this many runs. */
const FAULT_RUNS_MAX = 200;

/**
 * Checks that every member's committed values are a prefix of one sequence, and returns that
 * sequence.
 */
function checkAgreement(members: readonly TestMember[], agreed: string[]): string[] {
  for (const { id, values } of members) {
    const both = Math.min(values.length, agreed.length);
    assertEquals(
      values.slice(0, both),
      agreed.slice(0, both),
      `member ${id} committed different values`,
    );
    if (values.length > agreed.length) agreed = [...values];
  }
  return agreed;
}

/**
 * Whether every member sees all current disks as voters, so that the quorum can tolerate losing
 * one.
 */
function isHealthy({ members }: TestQuorum): boolean {
  return members.every(({ node }) => {
    const voters = node?.voters ?? [];
    return voters.length === members.length &&
      voters.every(({ id, directoryId }) => members[id - 1].directoryId === directoryId);
  });
}

/** Removes a voter, possibly the leader. It may rejoin later. */
async function removeVoter({ leader }: TestQuorum, id: number): Promise<void> {
  const replica = leader?.node?.voters.find((voter) => voter.id === id);
  if (replica === undefined) return;
  // The removal is allowed to fail.
  await leader!.node!.voterChanges!.remove(replica, { timeoutMs: 1000 }).catch(() => {});
}

/** Runs a random history. Returns how many writes were acknowledged. */
async function runHistory(seed: number, keepsDirectoryIds = false): Promise<number> {
  const random = new SeededRandom(seed);
  const pick = <T>(from: readonly T[]) => from[Math.floor(random.fraction() * from.length)];
  const quorum = new TestQuorum(random, random.fraction() < 0.7 ? 3 : 5);
  quorum.autoJoin = true;
  for (const member of quorum.members) await quorum.start(member);
  const acknowledged: string[] = [];
  let agreed: string[] = [];
  let written = 0;
  // Removing a voter while another loses its disk would lose the majority.
  let isRemoving = false;
  await quorum.elected();
  for (let step = 0; step < STEPS; step++) {
    const roll = random.fraction();
    const member = pick(quorum.members);
    const down = quorum.members.filter(({ node }) => node === null);
    if (roll < 0.2) quorum.crash(quorum.leader ?? member, random.fraction() < 0.5);
    else if (roll < 0.3 && member.node !== null) quorum.crash(member, random.fraction() < 0.5);
    else if (roll < 0.6 && down.length > 0) await quorum.start(pick(down));
    else if (roll < 0.7) quorum.blockedLinks.add(`${member.id}>${pick(quorum.members).id}`);
    else if (roll < 0.82) quorum.blockedLinks.clear();
    else if (roll < 0.9) await member.snapshot();
    else if (roll < 0.94 && !isRemoving) {
      isRemoving = true;
      removeVoter(quorum, member.id).finally(() => isRemoving = false);
    } else if (isHealthy(quorum) && !isRemoving) {
      if (member.node !== null) quorum.crash(member);
      quorum.wipe(member, keepsDirectoryIds);
    }
    for (let i = 0; i < 4; i++) {
      const { leader } = quorum;
      const value = `v${written++}`;
      if (leader !== undefined) {
        quorum.write(leader, value).then((isDone) => isDone && acknowledged.push(value));
      }
      await quorum.run(random.fraction() * (random.fraction() < 0.3 ? 1500 : 20));
      agreed = checkAgreement(quorum.members, agreed);
    }
    // The injected bug shows only if a wiped member votes before it has caught up, which is rare.
    if (keepsDirectoryIds && member.node !== null && random.fraction() < 0.5) {
      quorum.crash(member);
      quorum.wipe(member, true);
      await quorum.start(member);
    }
  }
  quorum.blockedLinks.clear();
  for (const member of quorum.members) if (member.node === null) await quorum.start(member);
  // The first leader found may be a stale one from before the network partition healed.
  for (let i = 0; !acknowledged.includes("last"); i++) {
    assert(i < 5, "the quorum no longer accepts writes");
    quorum.write(await quorum.elected(), "last")
      .then((isDone) => isDone && acknowledged.push("last"));
    await quorum.run(5000);
  }
  await quorum.until("all members have caught up", () => {
    return quorum.members.every(({ values }) => values.at(-1) === "last");
  });
  agreed = checkAgreement(quorum.members, agreed);
  for (const value of acknowledged) assert(agreed.includes(value), `${value} is lost`);
  await quorum.until("all members are voters", () => isHealthy(quorum));
  const alarms = quorum.members.flatMap(({ problems }) => problems).filter((line) =>
    /damaged|Invariant/.test(line)
  );
  assertEquals(alarms, [], "a crash was mistaken for damage");
  for (const { node } of quorum.members) node!.abandon();
  return acknowledged.length;
}

Deno.test("RaftNode simulation: committed records survive crashes and network partitions", async () => {
  let acknowledged = 0;
  for (const seed of SEEDS) {
    try {
      acknowledged += await runHistory(seed);
    } catch (error) {
      throw new Error(`REPLICATION_SEED=${seed} REPLICATION_RUNS=1: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
  assert(acknowledged > SEEDS.length, "too few writes were acknowledged");
});

testModelBug(
  "RaftNode simulation: detects an injected bug: a replaced disk keeps its directory id",
  {
    seedsMax: FAULT_RUNS_MAX,
    run: (seed) => runHistory(seed, true),
  },
);
