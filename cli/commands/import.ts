/** `import`: writes the records of a CSV or JSON file to a topic. */
import { inferFormatHint, tableOptions } from "../../client/record_files/import/options.ts";
import type { PreviewContent } from "../../client/record_files/import/preview.ts";
import type { ImportReport } from "../../client/record_files/import/report.ts";
import { findTarget, requireWriteAccess } from "../../client/record_files/import/target.ts";
import { InvalidOptionError } from "../../client/record_files/import/types.ts";
import { readRecordFile } from "../../client/record_files/read/read.ts";
import type { ReadOptions } from "../../client/record_files/types.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { type Command, ExitCode, InputError, JSON_OPTION } from "../command.ts";
import { CONNECT_OPTIONS } from "../connection/connect.ts";
import {
  encodingFrom,
  printNotes,
  printOutcome,
  printPassJson,
  printProblem,
  runPass,
  withDestination,
  WRITE_OPTIONS,
} from "../records/import_run.ts";
import { InputFile } from "../format/input_file.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { printError, printLine } from "../format/output.ts";
import { choice } from "../records/read_options.ts";

const OPTION_NAMES = {
  encoding: "--encoding",
  format: "--format",
  separator: "--separator",
  columns: "--columns",
  table: "--table",
  keyColumn: "--key-column",
  types: "--type",
  dialect: "--dialect",
  discardTimestamps: "--discard-timestamps",
  discardPartitions: "--discard-partitions",
  keepPartitions: "--keep-partitions",
} as const;

function readOptionsFrom(args: Arguments): ReadOptions {
  const separator = args.text("separator")?.replace(/^(?:\\t|tab)$/, "\t");
  if (separator !== undefined && separator.length !== 1) {
    throw new ArgumentError(`--separator: expected one character, got "${separator}"`);
  }
  const format = choice(args, "format", ["csv", "json", "jsonl"]);
  const table = {
    table: args.has("table"),
    keyColumn: args.text("key-column"),
    types: args.texts("type"),
  };
  try {
    return {
      encoding: encodingFrom(args),
      format: format === "jsonl" ? "json" : format,
      separator,
      columns: args.text("columns")?.split(","),
      table: tableOptions(table, OPTION_NAMES),
      dialect: choice(args, "dialect", ["export", "compact"]),
      discardTimestamps: args.has("discard-timestamps"),
      discardPartitions: args.has("discard-partitions"),
      optionNames: OPTION_NAMES,
    };
  } catch (error) {
    if (!(error instanceof InvalidOptionError)) throw error;
    throw new ArgumentError(`${OPTION_NAMES[error.option]}: ${error.message}`);
  }
}

/** Undefined leaves the choice to the import. */
function keepPartitionsFrom(args: Arguments): boolean | undefined {
  if (!args.has("discard-partitions")) return args.has("keep-partitions") || undefined;
  if (!args.has("keep-partitions")) return false;
  throw new ArgumentError("--keep-partitions cannot be combined with --discard-partitions");
}

function formatContent(content: PreviewContent | null): string {
  if (content === null) return "null";
  const { encoding, data, truncated, schemaId } = content;
  const text = encoding === "text"
    ? JSON.stringify(data)
    : `[${encoding === "hex" ? "hex" : `schema ${schemaId}`}] ${data}`;
  return truncated ? `${text}...` : text;
}

function printPlan({ detected, preview, records, tombstones, rejected }: ImportReport): void {
  if (detected !== null) {
    const { format, encoding, separator, columns } = detected;
    printLine(`Format: ${format}, encoding: ${encoding}`);
    if (columns !== undefined) {
      printLine(`Separator: ${JSON.stringify(separator)}, columns: ${columns.join(", ")}`);
    }
  }
  for (const { line, partition, key, value, headers } of preview) {
    const rest = headers.map(({ name, value }) => `, header ${name} ${formatContent(value)}`).join(
      "",
    );
    printLine(
      `Line ${line}: partition ${partition}, key ${formatContent(key)}, value ${
        formatContent(value)
      }${rest}`,
    );
  }
  printLine(
    `Dry run: ${pluralize(records, "record")} to write (${pluralize(tombstones, "tombstone")}), ` +
      `${rejected} rejected.`,
  );
}

function warnAboutUnusedOptions(args: Arguments, { detected }: ImportReport): void {
  if (detected === null) return;
  const isCsv = detected.format === "csv";
  for (const name of isCsv ? ["dialect"] : ["separator", "columns"]) {
    if (args.text(name) === undefined) continue;
    printError(`Warning: --${name} has no effect on a ${isCsv ? "CSV" : "JSON"} file.`);
  }
}

function exitCodeOf({ records, hasRejections, skipped, alreadyWritten }: ImportReport): number {
  if (hasRejections) return ExitCode.FAILED;
  if (records + skipped + alreadyWritten > 0) return ExitCode.OK;
  throw new InputError("the file contains no records");
}

export const importCommand: Command = {
  name: "import",
  summary: "Import records from a CSV, JSON Lines or JSON file into a topic",
  usage: "import TOPIC FILE [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    "dry-run": { summary: "Validate the file and preview its first records without writing" },
    encoding: { value: "NAME", summary: "Text encoding (default: detect UTF-8, UTF-16 or UTF-32)" },
    format: {
      value: "FORMAT",
      choices: ["csv", "json"],
      summary: "File format: csv or json (default: detect)",
    },
    separator: { value: "CHAR", summary: "CSV separator; use \\t for a tab (default: detect)" },
    columns: { value: "NAMES", summary: "Comma-separated columns of a headerless CSV file" },
    table: { summary: "Write each row as one JSON object" },
    "key-column": { value: "NAME", summary: "With --table: column to use as the record key" },
    type: {
      value: "COLUMN:TYPE",
      repeated: true,
      summary: "With --table: column type (number, boolean, json)",
    },
    dialect: {
      value: "NAME",
      choices: ["export", "compact"],
      summary: "How to read ambiguous JSON: export or compact",
    },
    "keep-partitions": { summary: "Always use the partitions in the file (default: if they fit)" },
    "discard-partitions": { summary: "Ignore the partitions in the file, and partition by key" },
    "discard-timestamps": { summary: "Use the current time (default: the file's timestamps)" },
    ...WRITE_OPTIONS,
    json: JSON_OPTION,
  },
  notes: [
    "FILE may be - for standard input. A regular file is checked first. Nothing is written if it",
    "cannot be read to its end, if retention would delete its records, or if its schemas or",
    "partitions do not fit. Rejected records are listed, the others are written, and the exit code",
    "is 1. After a failure, rejection or Ctrl-C, --resume writes exactly the missing records.",
  ].join("\n"),
  async run(args) {
    if (args.positional.length !== 2) throw new ArgumentError("expected a topic and a file");
    const [topic, path] = args.positional;
    const readOptions = { ...readOptionsFrom(args), formatHint: inferFormatHint(path) };
    const keepPartitions = keepPartitionsFrom(args);
    using input = await InputFile.open(path === "-" ? undefined : path);
    return await withDestination(args, topic, true, async (destination) => {
      const options = {
        ...destination,
        target: await findTarget(destination.cluster, topic),
        read: (chunks: AsyncIterable<Uint8Array>) => readRecordFile(chunks, readOptions),
        keepPartitions,
        optionNames: OPTION_NAMES,
        checkedAtMs: input.isRegular ? systemClock.now() : undefined,
      };
      if (args.has("dry-run")) {
        await requireWriteAccess(destination.cluster, topic);
        const dryRun = { ...options, dryRun: true, onRejected: printProblem };
        const { report, failure } = await runPass(dryRun, input);
        warnAboutUnusedOptions(args, report);
        printNotes(report);
        if (args.has("json")) printPassJson({ report, failure }, topic, true);
        else printPlan(report);
        if (failure !== null) throw failure;
        return exitCodeOf(report);
      }
      if (input.isRegular) {
        const check = { ...options, dryRun: true, predictsRejections: false };
        const { report, failure } = await runPass(check, input);
        if (failure !== null) {
          printError(`0 records written to ${topic}.`);
          if (args.has("json")) printPassJson({ report, failure }, topic, true);
          throw failure;
        }
      }
      const pass = await runPass({ ...options, onRejected: printProblem }, input);
      warnAboutUnusedOptions(args, pass.report);
      printOutcome(pass, topic);
      if (args.has("json")) printPassJson(pass, topic, false);
      const { report, failure } = pass;
      if (failure !== null) throw failure;
      if (report.rejected > 0) {
        printError(
          `${pluralize(report.rejected, "record")} rejected. To write only those, fix them in ` +
            `place and repeat this with --resume ${report.resumeToken}`,
        );
      }
      return exitCodeOf(report);
    });
  },
};
