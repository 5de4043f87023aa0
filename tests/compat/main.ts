/**
 * `deno task compat` tests Takhin with third-party clients and Kafka's tools, and starts each
 * broker on the other's log directories. It installs its dependencies and writes its files under
 * `.cache/compat`.
 */
import { type Changes, findChanges } from "./changes.ts";
import { install } from "./install/mod.ts";
import { KafkaTools } from "./kafka_tools.ts";
import { runInLanes } from "./lanes.ts";
import { PARTS } from "./parts.ts";
import { PassedParts } from "./passed_parts.ts";
import { cached } from "./paths.ts";
import { chooseFull, chooseRotating } from "./plan.ts";
import { Report, Totals } from "./report.ts";

const USAGE = `Usage: deno task compat [OPTION]... [PART]...

Run the named parts at full size. Without arguments, run what CI runs: the parts at small size, but
only some of the slow ones, starting with those that protect changed files.

  --all        Run all parts at full size
  --small      Run the named parts, or all parts, at small size
  --budget=N   Run as many parts at full size as fit in N seconds, starting with those that
               protect changed files
  --passed=F   Skip the parts that the file F lists, and add those that pass at full size
  --install    Only install the dependencies

Parts: ${Object.keys(PARTS).join(", ")}`;

interface Arguments {
  readonly names: readonly string[];
  readonly options: ReadonlySet<string>;
  readonly budgetSeconds: number;
  readonly passedPath?: string;
}

/** Returns null if an option or part is unknown. */
function parse(args: readonly string[]): Arguments | null {
  const budget = args.map((arg) => /^--budget=(-?\d+)$/.exec(arg)).find((found) => found !== null);
  const passed = args.map((arg) => /^--passed=(.+)$/.exec(arg)).find((found) => found !== null);
  const others = args.filter((arg) => arg !== budget?.[0] && arg !== passed?.[0]);
  const names = others.filter((arg) => !arg.startsWith("--"));
  const options = new Set(others.filter((arg) => arg.startsWith("--")));
  const isKnown = names.every((name) => name in PARTS) &&
    options.isSubsetOf(new Set(["--all", "--small", "--install"]));
  if (!isKnown) return null;
  return { names, options, budgetSeconds: Number(budget?.[1] ?? 0), passedPath: passed?.[1] };
}

interface Plan {
  /** The parts to run at full size. */
  readonly full: readonly string[];
  /** The deadline, in seconds since the start. A part that would miss it runs at small size. */
  readonly endSeconds: number;
}

/** Creates the plan, and explains it if it depends on a time budget. */
function planOf({ names, options, budgetSeconds }: Arguments, { head, paths }: Changes): Plan {
  if (options.has("--all")) return { full: Object.keys(PARTS), endSeconds: Infinity };
  if (names.length > 0) return { full: options.has("--small") ? [] : names, endSeconds: Infinity };
  if (budgetSeconds === 0) return { full: [], endSeconds: Infinity };
  const full = chooseFull(PARTS, head, paths, budgetSeconds);
  const changed = paths === null ? "changed files: unknown" : `changed files: ${paths.length}`;
  const commit = head.slice(0, 8);
  console.log(`${changed}; commit: ${commit}; time budget: ${budgetSeconds} s`);
  console.log(`full size: ${full.join(", ") || "none"}`);
  return { full, endSeconds: budgetSeconds };
}

/** Returns the parts to run, and reports the rotating parts that this commit omits. */
function selectParts(args: Arguments, { head, paths }: Changes, totals: Totals): string[] {
  const all = Object.keys(PARTS);
  if (args.names.length > 0) return all.filter((name) => args.names.includes(name));
  if (args.options.size > 0 || args.budgetSeconds !== 0) return all;
  const chosen = chooseRotating(PARTS, head, paths);
  const omitted = all.filter((name) => PARTS[name].rotates && !chosen.includes(name));
  for (const name of omitted) new Report(name, totals).notSampled("all checks, on this commit");
  return all.filter((name) => !omitted.includes(name));
}

async function runPart(name: string, report: Report, kafkaTools: KafkaTools): Promise<void> {
  const size = report.isSmall ? "small" : "full";
  console.log(`== ${name} (${size})`);
  const startMs = performance.now();
  await report.runPart(() => PARTS[name].run(report, kafkaTools));
  console.log(`== ${name} (${size}) took ${Math.round((performance.now() - startMs) / 1000)} s`);
}

async function main(args: Arguments): Promise<number> {
  const startMs = performance.now();
  const totals = new Totals();
  const report = new Report("install", totals);
  const installed = await report.check(
    "dependencies are installed",
    () => install(report.note.bind(report)),
  );
  if (!installed || args.options.has("--install")) return installed ? 0 : await totals.close();
  const changes = await findChanges();
  const { full, endSeconds } = planOf(args, changes);
  const kafkaTools = new KafkaTools();
  const names = selectParts(args, changes, totals);
  const passed = args.passedPath === undefined ? null : new PassedParts(args.passedPath);
  await runInLanes(names.map((name) => ({
    lane: PARTS[name].lane,
    run: async () => {
      const checkCount = passed?.checkCount(name);
      // The last parts inspect the files of the others, which may have run again.
      if (checkCount !== undefined && PARTS[name].lane !== "last") {
        totals.passed += checkCount;
        return console.log(`== ${name} already passed ${checkCount} checks`);
      }
      const end = (performance.now() - startMs) / 1000 + PARTS[name].seconds.full;
      const isFull = full.includes(name) && end <= endSeconds;
      const report = new Report(name, totals, isFull ? undefined : changes.head);
      if (full.includes(name) && !isFull) {
        report.notSampled("the full size, which would exceed the time budget");
      }
      await runPart(name, report, kafkaTools);
      passed?.record(name, report);
    },
  })));
  await kafkaTools.close();
  return await totals.close();
}

const args = parse(Deno.args);
if (args === null) {
  console.error(USAGE);
  Deno.exit(2);
}
await Deno.mkdir(cached("."), { recursive: true });
Deno.exit(await main(args));
