/**
 * Compares the transformations with the Java classes on random cases, and prints the differences. With
 * `--record`, it also stores the digests that the unit test checks. The class path has the JARs of
 * connect-transforms and connect-json 4.3.1 and of debezium-connect-plugins 3.7.1.Final, with their
 * dependencies. Use JDK 21 or later, because older ones print some doubles with excess digits.
 *
 * Usage: deno run --allow-all tests/compat/connect/transforms/compare.ts CLASS_PATH [--record | FIRST_SEED COUNT]
 */
import { testdataPath } from "../../../../lib/testing/testdata.ts";
import { caseOf } from "../../../support/connect/transforms/cases.ts";
import { encodeRecord } from "../../../support/connect/transforms/encoding.ts";
import {
  comparable,
  digestOf,
  DIGESTS_FILE,
  type Outcome,
  outcomesOf,
  RECORDED_CASES,
} from "../../../support/connect/transforms/outcomes.ts";
import { compatFile } from "../../paths.ts";

const [classPath, first = "0", count = RECORDED_CASES] = Deno.args.filter((arg) =>
  arg !== "--record"
);
const cases = Array.from({ length: Number(count) }, (_, index) => caseOf(Number(first) + index));

const flags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-Duser.timezone=UTC"];
const program = compatFile("connect/transforms/ApplyTransforms.java");
const args = [...flags, "-Duser.language=en", "-Duser.country=US", "-cp", classPath, program];
const java = new Deno.Command("java", { args, stdin: "piped", stdout: "piped" }).spawn();
const input = cases.map((each) =>
  `${JSON.stringify({ ...each, records: each.records.map(encodeRecord) })}\n`
);
const [{ success, stdout }] = await Promise.all([
  java.output(),
  new Blob(input).stream().pipeTo(java.stdin),
]);
if (!success) throw new Error("the Java program failed");
const expected: Outcome[][] = new TextDecoder().decode(stdout).trim().split("\n").map((line) =>
  JSON.parse(line)
);

const totals = new Map<
  string,
  Record<"equal" | "equalErrors" | "rejected" | "different", number>
>();
const digests: string[] = [];
for (const [index, testCase] of cases.entries()) {
  const { className, config, records } = testCase;
  const name = className.replace(/^.*\.|\$.*/g, "");
  const total = totals.get(name) ?? { equal: 0, equalErrors: 0, rejected: 0, different: 0 };
  totals.set(name, total);
  const outcomes = await outcomesOf(testCase);
  digests.push(outcomes === null ? "rejected" : digestOf(expected[index]));
  if (outcomes === null) total.rejected += records.length;
  outcomes?.forEach((takhin, at) => {
    const java = expected[index][at];
    const isEqual = comparable(takhin) === comparable(java);
    total[!isEqual ? "different" : typeof java === "string" ? "equalErrors" : "equal"]++;
    if (isEqual) return;
    const record = encodeRecord(records[at]);
    console.log(
      JSON.stringify({ seed: Number(first) + index, name, config, record, java, takhin }),
    );
  });
}
console.table(Object.fromEntries(totals));
if (Deno.args.includes("--record")) {
  await Deno.writeTextFile(testdataPath(DIGESTS_FILE), `${digests.join("\n")}\n`);
}
Deno.exitCode = totals.values().some(({ different }) => different > 0) ? 1 : 0;
