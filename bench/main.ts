/**
 * `deno task bench [PART...]`: runs microbenchmarks, and compares Takhin with Apache Kafka on the
 * same machine, alternating between the brokers in each round. With no parts, it does a quick run
 * of the essential ones in about 3 minutes. Prints one table per part. `--write` saves them to
 * `bench/RESULTS.md`.
 */
import { ArgumentError, type Arguments, type Options, readArguments } from "../lib/text/args.ts";
import { joinPath } from "../lib/fs/files.ts";
import type { BrokerKind } from "./brokers/broker.ts";
import { requireKafka } from "./brokers/install_kafka.ts";
import type { Kafka } from "./brokers/kafka.ts";
import { PROJECT, takhin } from "./brokers/takhin.ts";
import { describeCommit, describeMachine } from "./machine.ts";
import { PARTS } from "./parts.ts";
import { type PartContext, withBrokers } from "./parts/part.ts";
import { readReport, withSection, writeReport } from "./report/report.ts";
import { sectionMarkdown } from "./report/section.ts";
import type { Section, TextSection } from "./result_types.ts";
import { Results, TAKHIN } from "./results.ts";

const OPTIONS = {
  full: { summary: "Run every part with every workload (takes over two hours)." },
  rounds: {
    value: "N",
    letter: "r",
    summary: "Number of measured rounds (default: 5, or 2 in a quick run).",
  },
  only: {
    value: "TEXT",
    summary: "Run only the workloads whose name contains TEXT.",
  },
  percent: {
    value: "N",
    summary: "Scale each workload to N percent, for trial runs only (default: 100).",
  },
  minutes: { value: "N", summary: "Duration of the soak part in minutes (default: 24)." },
  partitions: { value: "N", summary: "Partition count of the scale part (default: 10000)." },
  "kafka-home": {
    value: "DIR",
    summary: "Unpacked Kafka release with jars in libs/ (default: $KAFKA_HOME).",
  },
  "without-kafka": { summary: "Measure only Takhin. Kafka's tools are still required." },
  against: {
    value: "NAME=DIR",
    repeated: true,
    summary: "Also measure another checkout of Takhin; can be repeated.",
  },
  date: { value: "TEXT", summary: "Date to record with the results (default: $BENCH_DATE)." },
  write: { summary: "Save the results to bench/RESULTS.md. Requires --full or named parts." },
  render: { summary: "Regenerate bench/RESULTS.md, for example after editing bench/missed.yaml." },
  help: { letter: "h", summary: "Show this help." },
} as const satisfies Options;

const PART_NAMES = Object.keys(PARTS);
const ROUNDS = 5;
const QUICK_ROUNDS = 2;
const QUICK_PERCENT = 12;
const SOAK_MINUTES = 24;
const SCALE_PARTITIONS = 10_000;
const SCALE_PARTITIONS_MIN = 100;

const RUN_DIRECTORY = joinPath(PROJECT, ".cache/bench/run");

function kinds(args: Arguments, kafka: Kafka): BrokerKind[] {
  const otherCheckouts = args.texts("against").map((text) => {
    const at = text.indexOf("=");
    if (at <= 0) {
      throw new ArgumentError(`invalid value "${text}" for --against: expected NAME=DIR`);
    }
    return takhin(text.slice(0, at), text.slice(at + 1));
  });
  return [takhin(TAKHIN, PROJECT), ...otherCheckouts, ...args.has("without-kafka") ? [] : [kafka]];
}

const kafkaFrom = (args: Arguments) =>
  requireKafka(args.text("kafka-home") ?? Deno.env.get("KAFKA_HOME"));

function help(): string {
  const options = Object.entries(OPTIONS).map(([name, option]) => {
    const value = "value" in option ? ` ${option.value}` : "";
    return `  ${`--${name}${value}`.padEnd(24)} ${option.summary}`;
  });
  const parts = Object.entries(PARTS).map(([name, { summary, essential }]) =>
    `  ${(name + (essential ? " *" : "")).padEnd(24)} ${summary}`
  );
  return [
    "Usage: deno task bench [PART]... [OPTION]...",
    "",
    "With no parts, does a quick run of the parts marked * (about 3 minutes).",
    "",
    "Parts:",
    ...parts,
    "",
    "Options:",
    ...options,
  ].join("\n");
}

async function inEmptyDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  await Deno.mkdir(RUN_DIRECTORY, { recursive: true });
  const directory = await Deno.makeTempDir({ dir: RUN_DIRECTORY });
  try {
    return await use(directory);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

/** Determines which parts to run, and with which settings. Throws `ArgumentError`. */
function plan(args: Arguments) {
  const full = args.has("full");
  const named = args.positional;
  const unknown = named.find((part) => !PART_NAMES.includes(part));
  if (unknown !== undefined) {
    throw new ArgumentError(`unknown part ${unknown}; valid parts are ${PART_NAMES.join(", ")}`);
  }
  const quick = !full && named.length === 0;
  const parts = named.length > 0
    ? named
    : PART_NAMES.filter((name) => full || PARTS[name].essential);
  const only = args.text("only") ?? "";
  const percent = args.integer("percent", 1) ?? (quick ? QUICK_PERCENT : 100);
  const partitions = args.integer("partitions", SCALE_PARTITIONS_MIN) ?? SCALE_PARTITIONS;
  const partial = percent !== 100 || only !== "" || args.has("without-kafka") ||
    args.texts("against").length > 0 || partitions !== SCALE_PARTITIONS;
  if (args.has("write") && partial) {
    throw new ArgumentError(
      "--write requires unmodified workloads; remove --percent, --only, --partitions, " +
        "--without-kafka and --against",
    );
  }
  const rounds = args.integer("rounds", 1) ?? (quick ? QUICK_ROUNDS : ROUNDS);
  const soakMinutes = args.integer("minutes", 1) ?? SOAK_MINUTES;
  return { parts, quick, only, scale: percent / 100, rounds, soakMinutes, partitions };
}

type Plan = ReturnType<typeof plan>;

async function contextOf(args: Arguments, plan: Plan, directory: string): Promise<PartContext> {
  const kafka = await kafkaFrom(args);
  // A quick run skips the warm-up round.
  return {
    ...plan,
    warmupRounds: plan.quick ? 0 : 1,
    brokers: kinds(args, kafka),
    kafka,
    directory,
  };
}

async function runPart(name: string, args: Arguments, plan: Plan): Promise<Section | TextSection> {
  const { run } = PARTS[name];
  const results = await inEmptyDirectory(async (directory) =>
    "standalone" in run
      ? await run.standalone(plan.rounds, directory, plan)
      : await run.comparison(await contextOf(args, plan, directory))
  );
  return results instanceof Results ? results.section() : results;
}

/** Omits the plots, which are generated only with `--write`. */
function print(section: Section | TextSection): void {
  console.log(`\n${sectionMarkdown("plots" in section ? { ...section, plots: [] } : section)}`);
}

const QUICK_NOTE =
  "Quick run to check for regressions. The JVM is still warming up, so Kafka looks slower " +
  "than it is. Use --full for a fair comparison.";

/** Runs the essential parts in sequence on the same broker processes. */
async function runQuick(args: Arguments, plan: Plan): Promise<void> {
  console.log(QUICK_NOTE);
  await inEmptyDirectory(async (directory) => {
    const context = await contextOf(args, plan, directory);
    await withBrokers(context, async (running) => {
      for (const name of plan.parts) {
        const { run } = PARTS[name];
        if ("standalone" in run) continue;
        const results = await inEmptyDirectory((directory) =>
          run.comparison({ ...context, running, directory })
        );
        print(results.section());
      }
    });
  });
}

async function main(args: Arguments): Promise<void> {
  if (args.has("help")) return console.log(help());
  if (args.has("render")) return await writeReport(await readReport());
  const planned = plan(args);
  if (planned.quick) return await runQuick(args, planned);
  const commit = await describeCommit();
  const date = args.text("date") ?? Deno.env.get("BENCH_DATE");
  const rounds = planned.rounds === 1 ? "1 round" : `${planned.rounds} rounds`;
  const measured = [`commit ${commit}`, rounds, ...date ? [date] : []];
  const sections: (Section | TextSection)[] = [];
  for (const name of planned.parts) {
    const section = { ...await runPart(name, args, planned), measured: measured.join(", ") };
    print(section);
    sections.push(section);
    if (!args.has("write")) continue;
    // Save after each part, so that a later failure does not lose these results.
    const environment = await describeMachine((await kafkaFrom(args)).version);
    const report = { ...await readReport(), environment };
    const complete = PART_NAMES.length === sections.length;
    await writeReport(complete ? { environment, sections } : withSection(report, section));
  }
}

try {
  await main(readArguments(Deno.args, OPTIONS));
} catch (error) {
  if (!(error instanceof ArgumentError)) throw error;
  console.error(`bench: ${error.message}`);
  Deno.exit(2);
}
