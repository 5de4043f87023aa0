/** Reproduces a seed that `streams-oracle` reports, or regenerates the recorded cases. */
import { install } from "../../install/mod.ts";
import { dataDirectory, emptyDirectory } from "../../paths.ts";
import type { Case } from "./case.ts";
import { compareSeeds, seedRange } from "./differential.ts";
import { generateCase } from "./generator.ts";
import { ALL_CORRECTIONS, KAFKA_DEFECTS } from "./kafka_defects.ts";
import { KafkaOracle } from "./kafka_oracle.ts";
import { type RecordedCase, writeRecording } from "./recording.ts";

const USAGE = `Usage: deno run -A tests/compat/streams_library/oracle/main.ts COMMAND

  record        Regenerate testdata/recorded.json.br with Kafka's results
  SEED [COUNT]  Compare COUNT cases (default: 1), and print a minimal difference`;

const RECORDED_SEEDS = 250;
/** The order of an outer join's unmatched results has rare branches, so more seeds are searched for such joins. */
const OUTER_JOIN_SEEDS = 1250;
/** A few cases have thousands of results, which would be most of the file. */
const RECORDED_RESULTS_MAX = 200;

function hasOuterJoin({ steps }: Case): boolean {
  return steps.some((step) => step.op === "streamJoin" && step.kind === "outerJoin");
}

async function record(kafka: KafkaOracle): Promise<void> {
  const generated = seedRange(0, OUTER_JOIN_SEEDS)
    .map((seed) => [`seed ${seed}`, generateCase(seed)] as const)
    .filter(([, testCase], seed) => seed < RECORDED_SEEDS || hasOuterJoin(testCase));
  const recorded: RecordedCase[] = [];
  for (const [name, { steps, inputs }] of [...Object.entries(KAFKA_DEFECTS), ...generated]) {
    const results = await kafka.run({ steps, inputs }, { corrections: ALL_CORRECTIONS });
    if ("error" in results) throw new Error(`Kafka failed to run ${name}: ${results.error}`);
    if (Object.values(results.topics).flat().length > RECORDED_RESULTS_MAX) continue;
    recorded.push({ name, steps, inputs, results });
  }
  await writeRecording(recorded);
}

if (!/^(record|\d+( \d+)?)$/.test(Deno.args.join(" "))) {
  console.error(USAGE);
  Deno.exit(2);
}
await install(console.log);
await using kafka = new KafkaOracle(await emptyDirectory(dataDirectory("streams-seeds")));
if (Deno.args[0] === "record") await record(kafka);
else {
  const seeds = seedRange(Number(Deno.args[0]), Number(Deno.args[1] ?? 1));
  const { coverage, summary } = await compareSeeds(seeds, kafka);
  console.log([...coverage.table(), summary].join("\n"));
}
