import { assert, assertEquals } from "../../lib/testing/assert.ts";
import type { StoredProblem } from "../data/task_problem.ts";
import type { Value } from "../data/value.ts";
import { SourceLedger } from "./source_ledger.ts";
import { TaskProblems } from "./task_problems.ts";

const ORIGIN = { table: "public.t", position: 5 };

function open(type: "source" | "sink", earlier: readonly StoredProblem[] = []): TaskProblems {
  return new TaskProblems(type, "c", earlier, () => {});
}

Deno.test("TaskProblems: only a later snapshot of the table clears a sink's skipped changes", () => {
  const first = open("sink");
  first.addSkipped(ORIGIN, "topic", "Fix it.");
  const cases = [["u", "t", 9], ["r", "other", 9], ["r", "t", 5], ["r", "t", 9]] as const;
  const remains = cases.map(([op, table, lsn]) => {
    const restarted = open("sink", first.skipped);
    const source = new Map(Object.entries({ schema: "public", table, lsn }));
    restarted.onSinkValue(new Map<Value, Value>([["op", op], ["source", source]]));
    return restarted.hasSkipped;
  });
  assertEquals(remains, [true, true, true, false]);
});

Deno.test("TaskProblems: a snapshot that fails or skips a row leaves a source's problem", () => {
  const first = open("source");
  first.addSkipped(ORIGIN, "topic", "Fix it.");
  const remaining = ["fails", "skips", "succeeds"].map((outcome) => {
    const problems = open("source");
    const stored = { results: [], skipped: first.skipped };
    const ledger = new SourceLedger(stored, [{ id: "1", tables: ["public.t"] }], problems, String);
    if (outcome === "skips") problems.addSkipped(ORIGIN, "topic", "Fix it.");
    const next = ledger.update([{ id: "1", error: outcome === "fails" ? "no table" : undefined }]);
    assertEquals([ledger.pendingRequests, ledger.update([])], [[], null]);
    return next!.skipped.length;
  });
  assertEquals(remaining, [1, 1, 0]);
});

Deno.test("TaskProblems: too many problems are counted instead of listed", async () => {
  const { promise, resolve } = Promise.withResolvers<readonly StoredProblem[]>();
  const problem = { code: "c", table: null, cause: "x".repeat(1000), remedy: "" };
  new TaskProblems("source", "c", [], resolve).report(new Array(2000).fill(problem));
  assert(JSON.stringify(await promise).length < 200_000);
  assertEquals((await promise).at(-1)!.code, "problems_omitted");
});
