/** Runs the import pipeline for `import` and `produce`, and reports the outcome on standard error. */
import { type ImportOptions, RecordImport } from "../../client/record_files/import/import.ts";
import type { ImportReport } from "../../client/record_files/import/report.ts";
import { TopicRecreatedError } from "../../client/producer/send_ticket.ts";
import { ResumeError } from "../../client/record_files/import/resume_token.ts";
import { RecordFileError } from "../../client/record_files/types.ts";
import { ArgumentError, type Arguments, type Options } from "../../lib/text/args.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import { resolveEncoding, TextEncodingError } from "../../lib/text/text_encoding.ts";
import {
  type CompressionId,
  compressionId,
} from "../../protocol/records/compression/compression.ts";
import { ExitCode, InputError, PROGRAM } from "../command.ts";
import type { ClientConfig } from "../connection/client_config.ts";
import { clusterOpener } from "../connection/connect.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { OutputClosedError, printError, Progress } from "../format/output.ts";
import { printJson } from "../format/result.ts";
import { transferText } from "../format/transfer.ts";
import type { InputFile } from "../format/input_file.ts";
import { choice } from "./read_options.ts";
import { onInterrupt } from "../node/signals.ts";

const END_OF_INPUT = Deno.build.os === "windows" ? "Ctrl-Z and Enter" : "Ctrl-D";

/** The default of Kafka's producers, with which a write outlasts a failover or a restart. */
const DELIVERY_TIMEOUT_MS = 120_000;

export const WRITE_OPTIONS = {
  compression: {
    value: "CODEC",
    choices: ["none", "gzip", "snappy", "lz4", "zstd"],
    letter: "z",
    summary: "Compression: gzip, snappy, lz4 or zstd (default: none)",
  },
  schema: {
    value: "SUBJECT|ID",
    summary: "Serialize JSON values with this schema from the registry",
  },
  "key-schema": {
    value: "SUBJECT|ID",
    summary: "Serialize JSON keys with this schema from the registry",
  },
  message: { value: "NAME", summary: "Full name of the Protobuf message type of values" },
  "key-message": {
    value: "NAME",
    summary: "Full name of the Protobuf message type of keys",
  },
  "schema-id-in": {
    value: "WHERE",
    choices: ["prefix", "header"],
    summary: "Where to put schema IDs: prefix or header (default: prefix)",
  },
  resume: { value: "TOKEN", summary: "Resume an earlier run, writing only the missing records" },
} as const satisfies Options;

/** The options that are the same for every pass over the input. */
export type Destination = Pick<
  ImportOptions,
  "cluster" | "topic" | "openSchemas" | "serializesAll" | "compression" | "resumeToken"
>;

/** Throws `ArgumentError`. */
export function encodingFrom(args: Arguments): string | undefined {
  const label = args.text("encoding");
  try {
    return label === undefined ? undefined : resolveEncoding(label);
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error;
    throw new ArgumentError(`--encoding: ${error.message}`);
  }
}

function compressionFrom(args: Arguments): CompressionId | undefined {
  const codec = args.text("compression");
  const id = codec === undefined ? undefined : compressionId(codec);
  if (codec === undefined || id !== undefined) return id;
  throw new ArgumentError(`--compression: unknown codec ${codec}`);
}

/** The default leaves time to retry a request that has timed out. */
function deliveryTimeoutOf({ deliveryTimeoutMs, requestTimeoutMs = 0 }: ClientConfig): number {
  // In a file that is shared with librdkafka, 0 means no limit, so it must not disable retries.
  return deliveryTimeoutMs || Math.max(DELIVERY_TIMEOUT_MS, 2 * requestTimeoutMs);
}

/** Connects to the cluster, and to its registry if the options or the input (`mayReferenceSchemas`) can refer to it. */
export async function withDestination(
  args: Arguments,
  topic: string,
  mayReferenceSchemas: boolean,
  run: (destination: Destination) => Promise<number>,
): Promise<number> {
  const codec = compressionFrom(args);
  const serializesAll = (args.text("schema") ?? args.text("key-schema")) !== undefined;
  if (choice(args, "schema-id-in", ["prefix", "header"]) !== undefined && !serializesAll) {
    throw new ArgumentError("--schema-id-in requires --schema or --key-schema");
  }
  for (const prefix of mayReferenceSchemas ? [] : ["", "key-"]) {
    if (args.text(`${prefix}message`) !== undefined && args.text(`${prefix}schema`) === undefined) {
      throw new ArgumentError(`--${prefix}message requires --${prefix}schema`);
    }
  }
  const connect = async (openSchemas: Destination["openSchemas"]) => {
    const { open, config } = await clusterOpener(args);
    using cluster = open({
      retryTimeoutMs: deliveryTimeoutOf(config),
      onOutage: ({ message }) => printError(`${PROGRAM}: warning: still retrying: ${message}`),
    });
    return await run({
      cluster,
      topic,
      openSchemas,
      serializesAll,
      compression: codec ?? config.compression,
      resumeToken: args.text("resume"),
    }).catch((error) => {
      // Unlike a command that only prints, this one has left records unwritten.
      if (error instanceof OutputClosedError) return ExitCode.FAILED;
      throw error;
    });
  };
  if (!serializesAll && !mayReferenceSchemas) return await connect(null);
  const { withImportSchemas } = await import("./record_schemas.ts");
  return await withImportSchemas(args, topic, connect);
}

export interface Pass {
  readonly report: ImportReport;
  /** Null if the input was read to its end and every write got a response. */
  readonly failure: unknown;
}

export function printProblem({ line, message }: { line: number; message: string }): void {
  printError(`${PROGRAM}: line ${line}: ${message}`);
}

function asInputError(error: unknown): unknown {
  if (error instanceof RecordFileError) {
    return new InputError(`line ${error.line}: ${error.reason}`);
  }
  const isUserError = error instanceof ResumeError || error instanceof TopicRecreatedError;
  return isUserError ? new InputError(error.message) : error;
}

/** Reads the input once. SIGINT and SIGTERM stop it as a failure. Throws only if it cannot start. */
export async function runPass(
  options: Omit<ImportOptions, "clock" | "scheduler" | "onProgress">,
  input: InputFile,
): Promise<Pass> {
  const clock = systemClock;
  const scheduler = schedulerOf(clock);
  const progress = new Progress((elapsedMs) => {
    const { records, written, bytesRead: bytes } = job.report;
    const count = options.dryRun
      ? `${pluralize(records, "record")} checked`
      : `${pluralize(written, "record")} written`;
    return `${count}, ${transferText({ bytes, totalBytes: input.size }, elapsedMs)}`;
  });
  // Progress would overwrite the line that the user is typing.
  const onProgress = input.isTerminal ? undefined : () => progress.tick();
  let job: RecordImport;
  try {
    job = new RecordImport({ ...options, clock, scheduler, onProgress });
  } catch (error) {
    throw error instanceof ResumeError ? new ArgumentError(`--resume: ${error.message}`) : error;
  }
  using _signals = onInterrupt(() => job.stop(new InputError("interrupted")));
  if (input.isTerminal) printError(`Type one record per line. Press ${END_OF_INPUT} to finish.`);
  try {
    await job.run(input.chunks());
    return { report: job.report, failure: null };
  } catch (error) {
    return { report: job.report, failure: asInputError(error) };
  } finally {
    progress.end();
  }
}

/** Prints the warnings and the counts of records that are omitted on purpose. */
export function printNotes({ warnings, skipped, alreadyWritten }: ImportReport): void {
  for (const { line, message } of warnings) {
    printError(`${PROGRAM}: warning: ${line === null ? "" : `line ${line}: `}${message}`);
  }
  if (skipped > 0) {
    printError(`${pluralize(skipped, "aborted, pending or control record")} skipped.`);
  }
  if (alreadyWritten > 0) printError(`${pluralize(alreadyWritten, "record")} skipped by --resume.`);
}

/** Prints the counts of a pass as JSON, also after a failure, so that a script can resume it. */
export function printPassJson({ report, failure }: Pass, topic: string, dryRun: boolean): void {
  const { records, tombstones, written, rejected, skipped, alreadyWritten, unconfirmed } = report;
  printJson({
    topic,
    dryRun,
    ...{ records, tombstones, written, rejected, skipped, alreadyWritten, unconfirmed },
    resumeToken: dryRun ? null : report.resumeToken,
    problems: report.problems.map(({ line, message }) => ({ line, message })),
    warnings: report.warnings,
    error: failure === null ? null : (failure as Error).message,
    ...dryRun && { detected: report.detected, preview: report.preview },
  });
}

/** Prints what was written and, after a failure, how to continue. */
export function printOutcome({ report, failure }: Pass, topic: string): void {
  printNotes(report);
  printError(`${pluralize(report.written, "record")} written to ${topic}.`);
  for (const { partition, records, firstLine, lastLine } of report.unconfirmed) {
    printError(
      `Unconfirmed: ${pluralize(records, "record")} for partition ${partition}, from lines ` +
        `${firstLine} to ${lastLine}. They may be in the topic, and resuming sends them again.`,
    );
  }
  const isResumable = report.resumeToken !== null && report.written + report.alreadyWritten > 0;
  if (failure !== null && isResumable) {
    printError(
      `To write the rest, repeat this with the same input and --resume ${report.resumeToken}`,
    );
  }
}
