/** Runs cells of the damage matrix, and prints one line for each that fails. */
import { ArgumentError, readArguments } from "../../lib/text/args.ts";
import { Matrix } from "./matrix.ts";

const USAGE = `Usage: deno run -A tests/damage/main.ts [PATTERN] [OPTION]...
PATTERN is a regular expression for the cell names, ROLE/STATE/SCOPE/KIND/DAMAGE.`;

const OPTIONS = {
  seed: { value: "N", summary: "Seed for the position of the damage (default: 1)" },
  runs: { value: "N", summary: "Run a sample of N trials (default: all)" },
  list: { summary: "Print the cell names, and run nothing" },
  logs: { summary: "Print the nodes' logs and the outcome of every cell" },
} as const;

async function main(): Promise<boolean> {
  const args = readArguments(Deno.args, OPTIONS);
  const [pattern = "."] = args.positional;
  const matrix = new Matrix(args.integer("seed", 0) ?? 1);
  const rows = (await matrix.rows(new RegExp(pattern))).slice(0, args.integer("runs", 1));
  if (rows.length === 0) throw new ArgumentError(`no cell matches ${pattern}; see --list`);
  if (args.has("list")) {
    console.log(rows.flatMap(({ cells }) => cells.map(({ name }) => name)).sort().join("\n"));
    return true;
  }
  const isVerbose = args.has("logs");
  const counts = { correct: 0, reported: 0, failed: 0 };
  for (const row of rows) {
    const results = await matrix.run(row, isVerbose ? console.log : undefined);
    for (const { name, outcome, detail } of results) {
      counts[outcome]++;
      if (isVerbose || outcome === "failed") {
        console.log(`${outcome}: ${name}: ${detail}`);
      }
    }
  }
  console.log(`${rows.length} trials; cells: ${JSON.stringify(counts)}`);
  return counts.failed === 0;
}

try {
  Deno.exitCode = await main() ? 0 : 1;
} catch (error) {
  if (!(error instanceof ArgumentError)) throw error;
  console.error(`${error.message}\n${USAGE}`);
  for (const [name, { summary }] of Object.entries(OPTIONS)) {
    console.error(`  --${name}  ${summary}`);
  }
  Deno.exitCode = 2;
}
