import { assert, assertEquals } from "../lib/testing/assert.ts";
import { SeededRandom } from "../lib/testing/seeded_random.ts";
import { type TestMember, TestQuorum } from "./testing/test_quorum.ts";

/** How many histories run, and from which seed on: `REPLICATION_RUNS=500 REPLICATION_SEED=7`. */
const RUNS = Number(Deno.env.get("REPLICATION_RUNS") ?? 12);
const SEED = Number(Deno.env.get("REPLICATION_SEED") ?? 1);

const STEPS = 25;

/** Within so many histories a planted fault has to show. */
const FAULT_RUNS_MAX = 200;

/** Throws unless all members were told the same, as far as they were told it. */
function checkAgreement(members: readonly TestMember[], known: string[]): string[] {
  for (const { id, values } of members) {
    const both = Math.min(values.length, known.length);
    assertEquals(values.slice(0, both), known.slice(0, both), `member ${id} was told otherwise`);
    if (values.length > known.length) known = [...values];
  }
  return known;
}

/** Whether all disks are there and vote, in everybody's eyes: one may go, and the quorum works all the same. */
function isWhole({ members }: TestQuorum): boolean {
  return members.every(({ node }) => {
    const voters = node?.voters ?? [];
    return voters.length === members.length &&
      voters.every(({ id, directoryId }) => members[id - 1].directoryId === directoryId);
  });
}

/** Takes a voter out of the quorum, the leader perhaps; it may come back later. */
async function removeVoter({ leader }: TestQuorum, id: number): Promise<void> {
  const replica = leader?.node?.voters.find((voter) => voter.id === id);
  if (replica === undefined) return;
  // Whether it comes about is left to chance.
  await leader!.node!.voterChanges!.remove(replica, { timeoutMs: 1000 }).catch(() => {});
}

/** Runs a random history. Returns how many writes were acknowledged. */
async function runHistory(seed: number, keepsNames = false): Promise<number> {
  const random = new SeededRandom(seed);
  const pick = <T>(from: readonly T[]) => from[Math.floor(random.fraction() * from.length)];
  const quorum = new TestQuorum(random, random.fraction() < 0.7 ? 3 : 5);
  quorum.joins = true;
  for (const member of quorum.members) await quorum.start(member);
  const acknowledged: string[] = [];
  let known: string[] = [];
  let written = 0;
  // Whoever takes a voter out while another one loses its disk has lost a majority.
  let isRemoving = false;
  await quorum.elected();
  for (let step = 0; step < STEPS; step++) {
    const what = random.fraction();
    const member = pick(quorum.members);
    const down = quorum.members.filter(({ node }) => node === null);
    if (what < 0.2) quorum.crash(quorum.leader ?? member, random.fraction() < 0.5);
    else if (what < 0.3 && member.node !== null) quorum.crash(member, random.fraction() < 0.5);
    else if (what < 0.6 && down.length > 0) await quorum.start(pick(down));
    else if (what < 0.7) quorum.cut.add(`${member.id}>${pick(quorum.members).id}`);
    else if (what < 0.82) quorum.cut.clear();
    else if (what < 0.9) await member.snapshot();
    else if (what < 0.94 && !isRemoving) {
      isRemoving = true;
      removeVoter(quorum, member.id).finally(() => isRemoving = false);
    } else if (isWhole(quorum) && !isRemoving) {
      if (member.node !== null) quorum.crash(member);
      quorum.wipe(member, keepsNames);
    }
    for (let i = 0; i < 4; i++) {
      const { leader } = quorum;
      const value = `v${written++}`;
      if (leader !== undefined) {
        quorum.write(leader, value).then((isDone) => isDone && acknowledged.push(value));
      }
      await quorum.run(random.fraction() * (random.fraction() < 0.3 ? 1500 : 20));
      known = checkAgreement(quorum.members, known);
    }
    // The planted fault only shows if a wiped member votes before it has caught up, which is rare.
    if (keepsNames && member.node !== null && random.fraction() < 0.5) {
      quorum.crash(member);
      quorum.wipe(member, true);
      await quorum.start(member);
    }
  }
  quorum.cut.clear();
  for (const member of quorum.members) if (member.node === null) await quorum.start(member);
  // Who leads at first may have been replaced while it was cut off.
  for (let i = 0; !acknowledged.includes("last"); i++) {
    assert(i < 5, "nothing can be written any more");
    quorum.write(await quorum.elected(), "last")
      .then((isDone) => isDone && acknowledged.push("last"));
    await quorum.run(5000);
  }
  await quorum.until("all have all", () => {
    return quorum.members.every(({ values }) => values.at(-1) === "last");
  });
  known = checkAgreement(quorum.members, known);
  for (const value of acknowledged) assert(known.includes(value), `${value} is lost`);
  await quorum.until("all vote", () => isWhole(quorum));
  for (const { node } of quorum.members) node!.abandon();
  return acknowledged.length;
}

Deno.test("a quorum of whole voters loses nothing that is committed, whatever is killed or cut off", async () => {
  let acknowledged = 0;
  for (let seed = SEED; seed < SEED + RUNS; seed++) {
    try {
      acknowledged += await runHistory(seed);
    } catch (error) {
      throw new Error(`REPLICATION_SEED=${seed} REPLICATION_RUNS=1: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
  assert(acknowledged > RUNS, "hardly anything was written");
});

Deno.test("the histories of whole voters notice where a replaced disk keeps its name", async () => {
  for (let seed = 1; seed <= FAULT_RUNS_MAX; seed++) {
    try {
      await runHistory(seed, true);
    } catch {
      return; // Noticed.
    }
  }
  throw new Error(`not noticed in ${FAULT_RUNS_MAX} histories`);
});
