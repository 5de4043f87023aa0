import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { parseEvent } from "./events.ts";
import type { GroupEvent, History, Phase } from "./history.ts";
import { checkHistory, type Violations } from "./history_checker.ts";
import { findPartitionMoves } from "./moves.ts";

/**
 * Member 1 consumes both partitions, releases one to member 2, and is killed, so member 2 gets the
 * other as well. Then the broker restarts and member 2 is assigned both again.
 */
const VALID_HISTORY = [
  "1 100 assigned 0,1",
  "1 110 record 0 0 0",
  "1 111 record 1 0 1",
  "1 120 committed 0:1,1:1",
  "1 210 revoked 1",
  "2 220 assigned 1",
  "2 230 record 1 1 2",
  "1 231 record 0 1 3",
  "2 240 committed 1:2",
  "1 310 record 0 2 4",
  "1 320 committed 0:2",
  "1 330 killed",
  "2 340 assigned 0",
  "2 350 record 0 2 4",
  "2 360 committed 0:3",
  "2 410 record 1 2 5",
  "broker 420 fetched 0:3,1:2",
  "2 430 lost 0,1",
  "2 440 assigned 0,1",
  "2 450 record 1 2 5",
  "2 460 committed 1:3",
  "2 510 revoked 0,1",
];

const PHASES: Phase[] = [
  { name: "1 joins", fault: "none", from: 100, to: 200 },
  { name: "2 joins", fault: "none", from: 200, to: 300 },
  { name: "1 is killed", fault: "member", from: 300, to: 400 },
  { name: "the broker restarts", fault: "broker", from: 400, to: 500 },
];

function eventOf(line: string): GroupEvent {
  const [member, ...rest] = line.split(" ");
  const [at, type, data] = rest;
  if (type === "killed") {
    return { type: "ended", at: Number(at), member: Number(member), isKilled: true };
  }
  if (type !== "fetched") return { ...parseEvent(rest.join(" ")), member: Number(member) };
  const offsets = data.split(",").map((each) => each.split(":").map(Number));
  return { type, at: Number(at), offsets: new Map(offsets as [number, number][]) };
}

function historyOf(lines: readonly string[]): History {
  const endOffsets = new Map([[0, 3], [1, 3]]);
  return { partitions: 2, records: 6, events: lines.map(eventOf), phases: PHASES, endOffsets };
}

/** Checks the valid history with lines added and one line removed. */
function checkModified(added: readonly string[], without?: string): Violations {
  return checkHistory(historyOf([...VALID_HISTORY.filter((line) => line !== without), ...added]));
}

const NO_VIOLATIONS: Violations = {
  missed: [],
  duplicates: [],
  owners: [],
  commits: [],
  redeliveries: [0, 0, 1, 1],
};

Deno.test("checkHistory: accepts redelivery of uncommitted records after a fault", () => {
  assertEquals(checkHistory(historyOf(VALID_HISTORY)), NO_VIOLATIONS);
});

Deno.test("checkHistory: the result does not depend on the order in which events were received", () => {
  assertEquals(checkHistory(historyOf(VALID_HISTORY.toReversed())), NO_VIOLATIONS);
});

const VIOLATION_CASES: {
  fault: string;
  rule: Exclude<keyof Violations, "redeliveries">;
  expected: string;
  added: string[];
  without?: string;
}[] = [
  {
    fault: "a record that is never consumed",
    rule: "missed",
    expected: "partition 0 offset 1",
    added: [],
    without: "1 231 record 0 1 3",
  },
  {
    fault: "two values at one offset",
    rule: "missed",
    expected: "partition 0 offset 2 was record 4 and is record 9",
    added: ["2 350 record 0 2 9"],
    without: "2 350 record 0 2 4",
  },
  {
    fault: "a redelivery without a fault",
    rule: "duplicates",
    expected: "partition 1 offset 0 was redelivered to member 2 with committed offset 1 (2 joins)",
    added: ["2 235 record 1 0 1"],
  },
  {
    fault: "redelivery of a committed record after a kill",
    rule: "duplicates",
    expected:
      "partition 0 offset 1 was redelivered to member 2 with committed offset 2 (1 is killed)",
    added: ["2 345 record 0 1 3"],
  },
  {
    fault: "a second redelivery of an uncommitted record",
    rule: "duplicates",
    expected: "partition 0 offset 2",
    added: ["2 355 record 0 2 4"],
  },
  {
    fault: "redelivery of a surviving member's record after a kill",
    rule: "duplicates",
    expected: "partition 1 offset 1",
    added: ["2 351 record 1 1 2"],
  },
  {
    fault: "redelivery of a committed record after a broker restart",
    rule: "duplicates",
    expected: "partition 0 offset 2 was redelivered to member 2 with committed offset 3",
    added: ["2 445 record 0 2 4"],
  },
  {
    fault: "two concurrent owners",
    rule: "owners",
    expected: "partition 1 is assigned to member 2 at offset 1 while member 1 owns it",
    added: [],
    without: "1 210 revoked 1",
  },
  {
    fault: "a member that consumes an unassigned partition",
    rule: "owners",
    expected: "member 1 consumes partition 1 offset 2, whose owner is 2",
    added: ["1 232 record 1 2 5"],
  },
  {
    fault: "a commit for an unassigned partition",
    rule: "owners",
    expected: "member 1 commits partition 1 offset 3, whose owner is 2",
    added: ["1 465 committed 1:3"],
  },
  {
    fault: "a lost acknowledged commit",
    rule: "commits",
    expected: "partition 1 has committed offset 1 instead of 2 (the broker restarts)",
    added: ["broker 421 fetched 0:3,1:1"],
  },
];

for (const { fault, rule, expected, added, without } of VIOLATION_CASES) {
  Deno.test(`checkHistory: reports ${fault} under "${rule}"`, () => {
    const found = checkModified(added, without)[rule];
    assertStringIncludes(found.join("\n"), expected);
  });
}

Deno.test("checkHistory: reports a log with more records than were produced", () => {
  const history = historyOf(VALID_HISTORY);
  const { missed } = checkHistory({ ...history, records: 5 });
  assertEquals(missed, ["the log has 6 records instead of 5"]);
});

Deno.test("checkHistory: an evicted member may consume fetched records but must not commit them", () => {
  const zombie = ["3 441 assigned 1", "2 442 record 1 2 5", "3 443 record 1 2 5"];
  const lines = VALID_HISTORY.filter((line) => !/ 4[4-7]\d /.test(line) && !line.includes("lost"));
  const rest = ["2 444 lost 0,1", "3 446 committed 1:3"];
  const { duplicates, owners } = checkHistory(historyOf([...lines, ...zombie, ...rest]));
  assertEquals([duplicates, owners], [[], []]);
  const committing = checkHistory(historyOf([...lines, ...zombie, ...rest, "2 445 committed 1:3"]));
  assertStringIncludes(committing.owners.join(), "member 2 commits partition 1 offset 3");
});

Deno.test("movesOf: a partition that returns to the same owner does not count as moved", () => {
  const moves = findPartitionMoves(historyOf(VALID_HISTORY));
  assertEquals(moves.map(({ moved }) => moved), [0, 1, 1, 0]);
  assertEquals(moves.map(({ returned }) => returned), [
    [],
    [],
    [],
    [
      "member 2 releases partition 0 (the broker restarts)",
      "member 2 releases partition 1 (the broker restarts)",
    ],
  ]);
});

Deno.test("movesOf: counts records of retained partitions between the first and last assignment change", () => {
  const eager = ["1 205 record 0 1 3", "1 215 record 0 1 3", "1 225 record 0 1 3"];
  const [, second] = findPartitionMoves(historyOf([...VALID_HISTORY, ...eager]));
  assertEquals(second.consumedMeanwhile, 1);
});
