/**
 * `deno task bench [PART...]`: measures Takhin, in small parts alone and as a whole beside Apache
 * Kafka on the same machine, in rounds in which the brokers take turns. Without parts it is a short
 * form of the essential ones, of about 3 minutes. Prints a table a part; `--write` takes them
 * into `bench/RESULTS.md`.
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
import { type Section, sectionMarkdown, type TextSection } from "./report/section.ts";
import { Results, TAKHIN } from "./results.ts";

const OPTIONS = {
  full: { summary: "All parts with all they have: the whole table, over two hours." },
  rounds: { value: "N", letter: "r", summary: "Rounds that count (5; 2 in the short form)." },
  only: {
    value: "TEXT",
    summary: "Only loads whose name contains this, where a part has several.",
  },
  percent: { value: "N", summary: "How much of each load is done (100), to try a part: no more." },
  minutes: { value: "N", summary: "How long the soak is (24)." },
  partitions: { value: "N", summary: "Partition count of the scale part (default: 10000)." },
  "kafka-home": {
    value: "FOLDER",
    summary: "An unpacked release of Kafka, jars in libs/ (KAFKA_HOME).",
  },
  "without-kafka": { summary: "Measures Takhin alone; Kafka's tools are still needed." },
  against: {
    value: "NAME=FOLDER",
    repeated: true,
    summary: "Measures another checkout of Takhin too.",
  },
  date: { value: "TEXT", summary: "The date that the results bear (BENCH_DATE)." },
  write: { summary: "Takes what is measured into bench/RESULTS.md; with --full or parts." },
  render: { summary: "Writes bench/RESULTS.md anew, after a change of bench/missed.yaml." },
  help: { letter: "h", summary: "Shows this." },
} as const satisfies Options;

const ALL = Object.keys(PARTS);
const ROUNDS = 5;
const BRIEF_ROUNDS = 2;
const BRIEF_PERCENT = 12;
const SOAK_MINUTES = 24;
const SCALE_PARTITIONS = 10_000;
const SCALE_PARTITIONS_MIN = 100;

const RUN_FOLDER = joinPath(PROJECT, ".cache/bench/run");

function kinds(args: Arguments, kafka: Kafka): BrokerKind[] {
  const others = args.texts("against").map((text) => {
    const at = text.indexOf("=");
    if (at <= 0) throw new ArgumentError(`--against: "${text}" is not of the form NAME=FOLDER`);
    return takhin(text.slice(0, at), text.slice(at + 1));
  });
  return [takhin(TAKHIN, PROJECT), ...others, ...args.has("without-kafka") ? [] : [kafka]];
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
    "Without parts: the essential of those marked *, in about 3 minutes.",
    "",
    "Parts:",
    ...parts,
    "",
    "Options:",
    ...options,
  ].join("\n");
}

async function inEmptyFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  await Deno.mkdir(RUN_FOLDER, { recursive: true });
  const folder = await Deno.makeTempDir({ dir: RUN_FOLDER });
  try {
    return await use(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** What is to be run, and how. Throws `ArgumentError`. */
function plan(args: Arguments) {
  const full = args.has("full");
  const named = args.positional;
  const unknown = named.find((part) => !ALL.includes(part));
  if (unknown !== undefined) {
    throw new ArgumentError(`unknown part ${unknown}; there are ${ALL.join(", ")}`);
  }
  const brief = !full && named.length === 0;
  const parts = named.length > 0 ? named : ALL.filter((name) => full || PARTS[name].essential);
  const only = args.text("only") ?? "";
  const percent = args.integer("percent", 1) ?? (brief ? BRIEF_PERCENT : 100);
  const partitions = args.integer("partitions", SCALE_PARTITIONS_MIN) ?? SCALE_PARTITIONS;
  const partial = percent !== 100 || only !== "" || args.has("without-kafka") ||
    args.texts("against").length > 0 || partitions !== SCALE_PARTITIONS;
  if (args.has("write") && partial) {
    throw new ArgumentError("--write needs whole parts, beside Kafka alone");
  }
  const rounds = args.integer("rounds", 1) ?? (brief ? BRIEF_ROUNDS : ROUNDS);
  const soakMinutes = args.integer("minutes", 1) ?? SOAK_MINUTES;
  return { parts, brief, only, scale: percent / 100, rounds, soakMinutes, partitions };
}

type Plan = ReturnType<typeof plan>;

async function contextOf(args: Arguments, plan: Plan, folder: string): Promise<PartContext> {
  const kafka = await kafkaFrom(args);
  // A short run has no time for it.
  return { ...plan, warmupRounds: plan.brief ? 0 : 1, brokers: kinds(args, kafka), kafka, folder };
}

async function runPart(name: string, args: Arguments, plan: Plan): Promise<Section | TextSection> {
  const { run } = PARTS[name];
  const results = await inEmptyFolder(async (folder) =>
    "alone" in run
      ? await run.alone(plan.rounds, folder, plan)
      : await run.beside(await contextOf(args, plan, folder))
  );
  return results instanceof Results ? results.section() : results;
}

/** Plots are drawn only with `--write`. */
function print(section: Section | TextSection): void {
  console.log(`\n${sectionMarkdown("plots" in section ? { ...section, plots: [] } : section)}`);
}

const BRIEF_NOTE =
  "The short form, to see that nothing has become slow. Java compiles all the while, so that " +
  "Kafka looks slower than it is: --full measures it warm.";

/** The essential parts, one after the other with the same brokers. */
async function runBrief(args: Arguments, plan: Plan): Promise<void> {
  console.log(BRIEF_NOTE);
  await inEmptyFolder(async (folder) => {
    const context = await contextOf(args, plan, folder);
    await withBrokers(context, async (running) => {
      for (const name of plan.parts) {
        const { run } = PARTS[name];
        if ("alone" in run) continue;
        const results = await inEmptyFolder((folder) =>
          run.beside({ ...context, running, folder })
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
  if (planned.brief) return await runBrief(args, planned);
  const commit = await describeCommit();
  const date = args.text("date") ?? Deno.env.get("BENCH_DATE");
  const rounds = planned.rounds === 1 ? "one round" : `${planned.rounds} rounds`;
  const measured = [`commit ${commit}`, rounds, ...date ? [date] : []];
  const sections: (Section | TextSection)[] = [];
  for (const name of planned.parts) {
    const section = { ...await runPart(name, args, planned), measured: measured.join(", ") };
    print(section);
    sections.push(section);
    if (!args.has("write")) continue;
    // After each part, so that what is measured is kept whatever happens to the next one.
    const environment = await describeMachine((await kafkaFrom(args)).version);
    const report = { ...await readReport(), environment };
    const complete = ALL.length === sections.length;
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
