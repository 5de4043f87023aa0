/**
 * Compares the converters with Java's on random cases, and records Java's results for
 * `connect/converters/java_results_test.ts`:
 *
 *     deno run --allow-all tests/compat/connect/converters/record.ts CLASS_PATH [CASES] [SEED]
 *
 * The recording is replaced only if CASES is omitted. `java` must be version 19 or later, and the class
 * path needs Kafka's connect-json, Avro 1.12 and Confluent's kafka-connect-avro-data, which is not on
 * Maven Central.
 */
import { gzipSync } from "node:zlib";
import { testdataPath } from "../../../../lib/testing/testdata.ts";
import { CaseGenerator } from "../../../support/connect/converter_cases.ts";
import { differencesOf, type RecordedCase } from "../../../support/connect/converter_results.ts";
import { compatFile } from "../../paths.ts";
import { FIXED_CASES } from "./fixed_cases.ts";

const RECORDED_CASES = 250;

const [classPath, count = RECORDED_CASES, seed = 1] = Deno.args;
const generator = new CaseGenerator(Number(seed));
const cases = [
  ...FIXED_CASES,
  ...Array.from({ length: Number(count) }, () => generator.valueCase()),
  ...Array.from({ length: Number(count) * 2 }, () => generator.bitsCase()),
];

const oracle = new Deno.Command("java", {
  args: [
    ...["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-Duser.timezone=UTC"],
    ...["-cp", classPath, compatFile("../../connect/converters/testdata/ConverterOracle.java")],
  ],
  stdin: "piped",
  stdout: "piped",
}).spawn();
const [{ success, stdout }] = await Promise.all([
  oracle.output(),
  new Blob(cases.map((given) => `${JSON.stringify(given)}\n`)).stream().pipeTo(oracle.stdin),
]);
if (!success) throw new Error("ConverterOracle failed");

const recorded: RecordedCase[] = new TextDecoder().decode(stdout).trimEnd().split("\n")
  .map((line, index) => ({ ...cases[index], java: JSON.parse(line) }));
const differences = recorded.flatMap(differencesOf);
for (const difference of differences) console.log(JSON.stringify(difference));
console.error(`${recorded.length} cases, ${differences.length} differences`);
if (Deno.args.length === 1) {
  const path = testdataPath("connect/converters.json.gz");
  await Deno.writeFile(path, gzipSync(JSON.stringify(recorded)));
}
Deno.exitCode = differences.length === 0 ? 0 : 1;
