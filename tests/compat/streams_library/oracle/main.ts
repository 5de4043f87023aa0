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

const RECORDED_SEEDS = 400;

async function record(kafka: KafkaOracle): Promise<void> {
  const cases: (readonly [string, Case])[] = [
    ...Object.entries(KAFKA_DEFECTS),
    ...seedRange(0, RECORDED_SEEDS).map((seed) => [`seed ${seed}`, generateCase(seed)] as const),
  ];
  const recorded: RecordedCase[] = [];
  for (const [name, { steps, inputs }] of cases) {
    const results = await kafka.run({ steps, inputs }, { corrections: ALL_CORRECTIONS });
    if ("error" in results) throw new Error(`Kafka failed to run ${name}: ${results.error}`);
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
