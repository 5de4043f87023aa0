/**
 * `deno task bench [PART...]`: runs microbenchmarks, and compares Takhin with Apache Kafka on the
 * same machine, alternating between the brokers in each round. With no parts, it does a quick run
 * of the essential ones in about 3 minutes. Prints one table per part. `--write` saves them to
 * `bench/results.json`, and regenerates the pages.
 */
import { ArgumentError, type Arguments, type Options, readArguments } from "../lib/text/args.ts";
import { VERSION } from "../lib/version.ts";
import { PROJECT } from "../tests/support/processes/spawn.ts";
import type { Configs } from "./brokers/broker.ts";
import { requireKafka } from "./brokers/install_kafka.ts";
import { FAILOVER_PARTITIONS } from "./failover/failover.ts";
import { FAULT_RUN_MINUTES } from "./faults/faults.ts";
import { describeCommit, describeMachine } from "./machine.ts";
import { PARTS } from "./parts.ts";
import { UnsupportedError } from "./programs.ts";
import {
  EMPTY_REPORT,
  forFullRun,
  readReport,
  withEnvironment,
  withMissing,
  withSection,
  writeReport,
} from "./report/report.ts";
import { sectionMarkdown, table } from "./report/section.ts";
import type { Run, Section, TextSection } from "./result_types.ts";
import { KAFKA, RAW, TAKHIN } from "./results.ts";
import { type Plan, Runner } from "./runner.ts";

const OPTIONS = {
  full: { summary: "Run all parts except those marked + (75 to 110 minutes)." },
  rounds: {
    value: "N",
    letter: "r",
    summary: "Number of measured rounds (default: 3, or 2 in a quick run).",
  },
  only: {
    value: "TEXT",
    summary:
      "Run only the workloads whose name contains TEXT (faults, failover: a comma-separated list).",
  },
  percent: {
    value: "N",
    summary: "Scale each workload to N percent, for trial runs only (default: 100).",
  },
  minutes: {
    value: "N",
    summary:
      `Duration of soak (default: 2), secured-overload (5) or faults (${FAULT_RUN_MINUTES} per cluster).`,
  },
  concurrent: {
    summary: "Run the clusters of faults or failover at the same time instead of in turn.",
  },
  "producer-config": {
    value: "KEY=VALUE",
    repeated: true,
    summary: "Set a librdkafka config for the main producers of faults; can be repeated.",
  },
  partitions: {
    value: "N",
    summary: "Partition count of scale (default: 10000) or failover (20000).",
  },
  "kafka-home": {
    value: "DIR",
    summary: "Unpacked Kafka release with jars in libs/ (default: $KAFKA_HOME).",
  },
  "without-kafka": { summary: "Measure only Takhin. Kafka's tools are still required." },
  "without-takhin": { summary: "Measure only Kafka, in faults or failover." },
  against: {
    value: "NAME=DIR",
    repeated: true,
    summary: "Also measure another checkout of Takhin; can be repeated.",
  },
  date: { value: "TEXT", summary: "Date to record with the results (default: $BENCH_DATE)." },
  write: { summary: "Save the results: --full replaces them, named parts update them." },
  render: { summary: "Regenerate the pages in bench/, for example after editing missed.yaml." },
  show: { summary: "Print the stored results of the named parts, or of all, without measuring." },
  help: { letter: "h", summary: "Show this help." },
} as const satisfies Options;

const PART_NAMES = Object.keys(PARTS);
const ROUNDS = 3;
const QUICK_ROUNDS = 2;
const QUICK_PERCENT = 12;
const SOAK_MINUTES = 2;
const OVERLOAD_MINUTES = 5;
const SCALE_PARTITIONS = 10_000;
const PARTITIONS_MIN = 100;

/** Returns the directories of the other checkouts by name. Throws `ArgumentError`. */
function otherCheckouts(args: Arguments): Map<string, string> {
  return new Map(
    args.texts("against").map((text) => {
      const [, name, directory] = /^([\w.-]+)=(.+)$/.exec(text) ?? [];
      if (name === undefined || [TAKHIN, KAFKA, RAW].includes(name)) {
        throw new ArgumentError(
          `invalid value "${text}" for --against: expected NAME=DIR, such as before=../takhin-old`,
        );
      }
      return [name, directory];
    }),
  );
}

/** Throws `ArgumentError`. */
function producerConfigs(args: Arguments): Configs {
  const entries = args.texts("producer-config").map((text) => {
    const [, key, value] = /^([\w.]+)=(.*)$/.exec(text) ?? [];
    if (key === undefined) {
      throw new ArgumentError(
        `invalid value "${text}" for --producer-config: expected KEY=VALUE, such as linger.ms=10`,
      );
    }
    return [key, value];
  });
  return Object.fromEntries(entries);
}

const kafkaFrom = (args: Arguments) =>
  requireKafka(args.text("kafka-home") ?? Deno.env.get("KAFKA_HOME"));

function help(): string {
  const options = Object.entries(OPTIONS).map(([name, option]) => {
    const value = "value" in option ? ` ${option.value}` : "";
    return `  ${`--${name}${value}`.padEnd(28)} ${option.summary}`;
  });
  const parts = Object.entries(PARTS).map(([name, { summary, essential, extra }]) =>
    `  ${(name + (essential ? " *" : extra ? " +" : "")).padEnd(28)} ${summary}`
  );
  return [
    "Usage: deno task bench [PART]... [OPTION]...",
    "",
    "With no parts, does a quick run of the parts marked * (about 3 minutes).",
    "Parts marked + run only if they are named.",
    "",
    "Parts:",
    ...parts,
    "",
    "Options:",
    ...options,
  ].join("\n");
}

/** Throws `ArgumentError`. */
function measuresTakhin(args: Arguments, parts: readonly string[]): boolean {
  if (!args.has("without-takhin")) return true;
  const unsupported = parts.find((name) => !PARTS[name].runsKafkaAlone);
  if (unsupported !== undefined) {
    throw new ArgumentError(`the part ${unsupported} needs Takhin; remove --without-takhin`);
  }
  if (args.has("without-kafka")) {
    throw new ArgumentError(
      "no broker is left to measure; remove --without-takhin or --without-kafka",
    );
  }
  return false;
}

/** Determines which parts to run, and with which settings. Throws `ArgumentError`. */
function plan(args: Arguments): Plan {
  const full = args.has("full");
  const named = namedParts(args);
  const quick = !full && named.length === 0;
  const parts = PART_NAMES.filter((name) =>
    named.includes(name) || (full && !PARTS[name].extra) || (quick && PARTS[name].essential)
  );
  const only = args.text("only") ?? "";
  const percent = args.integer("percent", 1) ?? (quick ? QUICK_PERCENT : 100);
  const partitions = args.integer("partitions", PARTITIONS_MIN);
  const partial = percent !== 100 || only !== "" || args.has("without-kafka") ||
    args.has("without-takhin") || args.has("partitions");
  if (args.has("write") && partial) {
    throw new ArgumentError(
      "--write requires unmodified workloads; remove --percent, --only, --partitions, " +
        "--without-kafka and --without-takhin",
    );
  }
  if (args.has("write") && args.texts("against").length > 0) {
    throw new ArgumentError("--write publishes the results of one checkout; remove --against");
  }
  const rounds = args.integer("rounds", 1) ?? (quick ? QUICK_ROUNDS : ROUNDS);
  const soakMinutes = args.integer("minutes", 1) ?? SOAK_MINUTES;
  return {
    parts,
    full,
    quick,
    only,
    scale: percent / 100,
    rounds,
    soakMinutes,
    overloadMinutes: args.integer("minutes", 1) ?? OVERLOAD_MINUTES,
    faultMinutes: args.integer("minutes", 1) ?? FAULT_RUN_MINUTES,
    concurrent: args.has("concurrent"),
    producerConfigs: producerConfigs(args),
    partitions: partitions ?? SCALE_PARTITIONS,
    failoverPartitions: partitions ?? FAILOVER_PARTITIONS,
    checkouts: otherCheckouts(args),
    measuresTakhin: measuresTakhin(args, parts),
    measuresKafka: !args.has("without-kafka"),
  };
}

function print(section: Section | TextSection): void {
  console.log(`\n${sectionMarkdown(section)}`);
}

/** Throws `ArgumentError`. */
function namedParts(args: Arguments): readonly string[] {
  const unknown = args.positional.find((part) => !PART_NAMES.includes(part));
  if (unknown !== undefined) {
    throw new ArgumentError(`unknown part ${unknown}; valid parts are ${PART_NAMES.join(", ")}`);
  }
  return args.positional;
}

async function showStored(parts: readonly string[]): Promise<void> {
  for (const section of (await readReport()).sections) {
    if (parts.length === 0 || parts.includes(section.part ?? "")) print(section);
  }
}

const QUICK_NOTE =
  "Quick run to check for regressions. The JVM is still warming up, so Kafka looks slower " +
  "than it is. Use --full for a fair comparison.";

async function describeRun(args: Arguments, { rounds }: Plan): Promise<Run> {
  const date = args.text("date") ?? Deno.env.get("BENCH_DATE");
  return { version: VERSION, commit: await describeCommit(PROJECT), rounds, date };
}

/** Returns whether no part failed. A part that fails does not stop the others. */
async function runParts(args: Arguments, planned: Plan): Promise<boolean> {
  const kafka = await kafkaFrom(args);
  const run = await describeRun(args, planned);
  const writes = args.has("write");
  let report = writes ? await readReport() : EMPTY_REPORT;
  let environment: Run["environment"];
  if (writes) {
    const machine = await describeMachine(kafka.version);
    [report, environment] = withEnvironment(
      planned.full ? forFullRun(report, machine, VERSION) : report,
      machine,
    );
  }
  await using runner = await Runner.create(planned, kafka);
  const outcomes: string[][] = [];
  const runStartMs = performance.now();
  const secondsSince = (ms: number) => Math.round((performance.now() - ms) / 1000);
  for (const name of planned.parts) {
    const startMs = performance.now();
    let outcome = "done";
    try {
      const section = await runner.run(name);
      print(section);
      const measured = {
        ...section,
        run: { ...run, seconds: secondsSince(startMs), environment, extra: PARTS[name].extra },
      };
      report = withSection(report, name, measured, PART_NAMES);
    } catch (error) {
      const isSkipped = error instanceof UnsupportedError;
      outcome = isSkipped ? "skipped" : "failed";
      console.error(`\nbench: ${name} ${outcome}:`, isSkipped ? error.message : error);
      report = withMissing(report, name, outcome);
    }
    console.log(`${name}: ${outcome} after ${secondsSince(startMs)} s`);
    outcomes.push([name, outcome, String(secondsSince(startMs))]);
    if (writes) await writeReport(report);
  }
  const total = ["total", "", String(secondsSince(runStartMs))];
  console.log(`\n${table(["part", "outcome", "seconds"], [...outcomes, total])}`);
  return outcomes.every(([, outcome]) => outcome !== "failed");
}

async function main(args: Arguments): Promise<void> {
  if (args.has("help")) return console.log(help());
  if (args.has("render")) return await writeReport(await readReport());
  if (args.has("show")) return await showStored(namedParts(args));
  const planned = plan(args);
  if (planned.quick) console.log(QUICK_NOTE);
  // A failed part may have left timers or connections open.
  if (!await runParts(args, planned)) Deno.exit(1);
}

try {
  await main(readArguments(Deno.args, OPTIONS));
} catch (error) {
  if (!(error instanceof ArgumentError)) throw error;
  console.error(`bench: ${error.message}`);
  Deno.exit(2);
}
