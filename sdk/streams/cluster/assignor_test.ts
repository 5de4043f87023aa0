import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { seeds } from "../../../lib/testing/runs.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { type AssignorMember, assignTasks, NO_OWNER } from "./assignor.ts";

const NEW: AssignorMember = { owned: [], generation: -1, positions: [] };

const subtopologies = (...sizes: number[]) =>
  sizes.flatMap((size, i) => new Array<string>(size).fill(`s${i}`));

const tasksOf = (owners: readonly number[], member: number) =>
  owners.flatMap((owner, task) => owner === member ? [task] : []);

function afterAssignment(members: readonly AssignorMember[], owners: readonly number[]) {
  return members.map((each, i) => ({ ...each, owned: tasksOf(owners, i), generation: 1 }));
}

function assertBalanced(ids: readonly string[], owners: readonly number[], memberCount: number) {
  assert(!owners.includes(NO_OWNER), "a task has no owner");
  for (const tasks of [[...ids.keys()], ...Map.groupBy(ids.keys(), (i) => ids[i]).values()]) {
    const counts = new Array<number>(memberCount).fill(0);
    for (const task of tasks) counts[owners[task]]++;
    assert(Math.max(...counts) - Math.min(...counts) <= 1, `unbalanced: ${counts}`);
  }
}

/** Runs a rebalance and its follow-up, and checks what must hold for any input. */
function rebalance(ids: readonly string[], members: readonly AssignorMember[]) {
  const first = assignTasks(ids, members);
  for (const [member, { owned }] of members.entries()) {
    assert(owned.every((task) => [member, NO_OWNER].includes(first[task])), "moved while owned");
  }
  const owners = assignTasks(ids, afterAssignment(members, first));
  assertBalanced(ids, owners, members.length);
  const settled = afterAssignment(members, owners);
  assertEquals(assignTasks(ids, settled), owners);
  return { owners, settled, revoked: tasksOf(first, NO_OWNER).length };
}

Deno.test("assignTasks: any history of joins and leaves is balanced after one follow-up", () => {
  for (const seed of seeds(300, 0)) {
    const random = new SeededRandom(seed * 7919);
    const ids = subtopologies(
      ...Array.from({ length: random.below(8) }, () => 1 + random.below(9)),
    );
    let members: AssignorMember[] = [];
    for (let step = 0; step < 6; step++) {
      const joining = Array.from({ length: random.below(4) }, () => NEW);
      members = [...joining, ...members.filter(() => random.below(4) > 0)];
      if (members.length === 0) continue;
      members = rebalance(
        ids,
        members.map((member) => ({
          ...member,
          positions: ids.flatMap((_, task) => random.below(4) ? [] : [[task, random.below(50)]]),
        })),
      ).settled;
    }
  }
});

Deno.test("assignTasks: a full restart returns every task to the member with its latest state", () => {
  for (const seed of seeds(200, 0)) {
    const random = new SeededRandom(seed * 7919);
    const ids = subtopologies(...Array.from({ length: 5 }, () => 1 + random.below(9)));
    const { owners, settled } = rebalance(ids, new Array(1 + random.below(6)).fill(NEW));
    const restarted = settled.map((_, member): AssignorMember => ({
      ...NEW,
      positions: owners.map((owner, task) => [task, owner === member ? 100 : random.below(100)]),
    })).reverse();
    assertEquals(assignTasks(ids, restarted), owners.map((owner) => settled.length - 1 - owner));
  }
});

Deno.test("assignTasks: a new member takes only its share, and one that leaves moves nothing else", () => {
  const ids = subtopologies(6, 6, 1, 1, 1);
  const grown = rebalance(ids, [...rebalance(ids, [NEW, NEW]).settled, NEW]);
  assertEquals(grown.revoked, 5);
  assertEquals(rebalance(ids, grown.settled.slice(1)).revoked, 0);
});

Deno.test("assignTasks: an owner gives up the task whose state the new member has", () => {
  const owner = { ...NEW, owned: [0, 1], generation: 1 };
  for (const task of [0, 1]) {
    const { owners } = rebalance(subtopologies(2), [owner, { ...NEW, positions: [[task, 5]] }]);
    assertEquals(tasksOf(owners, 1), [task]);
  }
});

Deno.test("assignTasks: the later of two claims wins, and equal claims are both revoked", () => {
  const claim = (generation: number) => ({ ...NEW, owned: [0], generation });
  assertEquals(assignTasks(["s"], [claim(1), claim(2)]), [1]);
  assertEquals(assignTasks(["s"], [claim(2), claim(1)]), [0]);
  assertEquals(assignTasks(["s"], [claim(2), claim(2)]), [NO_OWNER]);
});

Deno.test("assignTasks: 10,000 tasks are balanced when the group doubles and halves", () => {
  for (const sizes of [[10_000], new Array(200).fill(50), new Array(2_000).fill(5)]) {
    const ids = subtopologies(...sizes);
    const joining = new Array(40).fill(NEW);
    const doubled = rebalance(ids, [...rebalance(ids, joining).settled, ...joining]);
    assert(doubled.revoked <= 5_100, `revoked ${doubled.revoked}`);
    rebalance(ids, doubled.settled.filter((_, i) => i % 2 === 0));
  }
});
