import { runToCompletion } from "../../../lib/async/steps.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { NO_TARGET, type Target } from "../modern/assignment.ts";
import { type AssignableTopic, assignSimple } from "./simple_assignor.ts";

const range = (length: number) => Array.from({ length }, (_, i) => i);

const topic = (name: string, partitions: number): AssignableTopic => ({
  id: name,
  name,
  partitions: new Set(range(partitions)),
});

function assign(
  memberIds: readonly number[],
  topics: readonly AssignableTopic[],
  previous: ReadonlyMap<string, Target> = new Map(),
): Map<string, Target> {
  const subscribedTopicNames = new Set(topics.map(({ name }) => name));
  const members = memberIds.map(String).map((memberId) => ({
    memberId,
    subscribedTopicNames,
    assigned: previous.get(memberId) ?? NO_TARGET,
  }));
  return runToCompletion(assignSimple(members, topics, true));
}

const partitionsOf = (target: Target = NO_TARGET) =>
  [...target].flatMap(([id, partitions]) => Array.from(partitions, (index) => `${id}-${index}`));

/** Checks the counts of Kafka's assignor. */
function assertBalanced(targets: Map<string, Target>, members: number, partitions: number): void {
  const sharing = Math.ceil(members / partitions);
  const share = (i: number) => Math.ceil(sharing * partitions * i / members);
  const all = Array.from(targets.values(), (target) => partitionsOf(target));
  assertEquals(
    all.map(({ length }) => length).sort(),
    range(members).map((i) => share(i + 1) - share(i)).sort(),
  );
  const holders = [...Map.groupBy(all.flat(), (partition) => partition).values()];
  assertEquals(holders.map(({ length }) => length), range(partitions).map(() => sharing));
}

Deno.test("simple assignor: is balanced after any change, and keeps an assignment that is balanced", () => {
  const random = new SeededRandom(1);
  const below = (limit: number) => Math.floor(random.fraction() * limit);
  let previous = new Map<string, Target>();
  for (let round = 0; round < 2000; round++) {
    const members = [...new Set(range(1 + below(20)).map(() => below(15)))];
    const topics = [topic("t", 1 + below(5)), topic("u", below(5))];
    const targets = assign(members, topics, previous);
    assertBalanced(targets, members.length, topics[0].partitions.size + topics[1].partitions.size);
    assertEquals(assign(members.toReversed(), topics, targets), targets);
    previous = targets;
  }
});

Deno.test("simple assignor: only the new member's partitions move when 1,000 members share 10,000", () => {
  const topics = [topic("t", 10_000)];
  const before = assign(range(999), topics);
  const after = assign(range(1000), topics, before);
  assertBalanced(after, 1000, 10_000);
  for (const [memberId, target] of before) {
    assert(after.get(memberId)!.get("t")!.isSubsetOf(target.get("t")!));
  }
});

Deno.test("simple assignor: with different subscriptions, balances each topic among its subscribers", () => {
  const members = Object.entries({ a: ["t"], b: ["t", "u"], c: ["u"], d: ["missing"] })
    .map(([memberId, names]) => ({
      memberId,
      subscribedTopicNames: new Set(names),
      assigned: new Map([["t", new Set([1])]]),
    }));
  const targets = runToCompletion(assignSimple(members, [topic("t", 2), topic("u", 1)], false));
  assertEquals(members.map(({ memberId }) => partitionsOf(targets.get(memberId))), [
    ["t-1"],
    ["t-0", "u-0"],
    ["u-0"],
    [],
  ]);
});
