import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { decide, type Evidence, type Finding, RECOVERY_TABLE } from "./recovery_table.ts";

/** Returns every combination of the facts that the rows of a finding read. */
function combinations(finding: Finding): Evidence[] {
  const rows = RECOVERY_TABLE.filter(([each]) => each === finding);
  const facts = new Set(rows.flatMap(([, evidence]) => Object.keys(evidence)));
  return facts.values().reduce<Evidence[]>((all, fact) => {
    const values = fact === "kind" ? ["checksum", "offset", "format"] : [false, true];
    return all.flatMap((evidence) => values.map((value) => ({ ...evidence, [fact]: value })));
  }, [{}]);
}

Deno.test("recovery table: every row is the first match of some evidence", () => {
  for (const [finding, evidence, action, reason] of RECOVERY_TABLE) {
    const name = `${finding} ${JSON.stringify(evidence)}`;
    assertEquals(decide(finding, { hasFsynced: true, ...evidence }).action, action, name);
    assertEquals(reason !== undefined, finding === "invalid" && action === "offline", name);
  }
});

Deno.test("recovery table: fsynced records are removed only if another replica has them", () => {
  for (const evidence of combinations("invalid")) {
    const { action } = decide("invalid", evidence);
    const name = JSON.stringify(evidence);
    if (action === "refetch") assert(evidence.hasCompleteReplica, name);
    if (action !== "truncate" && action !== "drop") continue;
    assert(!(evidence.isFsynced && evidence.hasFsynced), name);
    assert(evidence.isTorn || !(evidence.precedesBatch || evidence.precedesSegment), name);
  }
});

Deno.test("recovery table: a log with another copy never gets a hole", () => {
  for (const evidence of combinations("invalid")) {
    const hasCopy = evidence.isReplicated || evidence.hasCompleteReplica || evidence.isMirror;
    assert(!hasCopy || decide("invalid", evidence).action !== "drop", JSON.stringify(evidence));
  }
});

Deno.test("recovery table: the start advances only past records that exist nowhere, and leaves no partial table", () => {
  for (const evidence of combinations("lost")) {
    if (decide("lost", evidence).action !== "advanceStart") continue;
    const { isTiered, isMirror, isWholeLog, isLogStart, expires } = evidence;
    assert(!isTiered && !isMirror && (isWholeLog || (isLogStart && expires)));
  }
});
