/** Translates between the REST API and the import pipeline: options in, reports and errors out. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { RecordImport } from "../../../client/record_files/import/import.ts";
import { inferFormatHint, tableOptions } from "../../../client/record_files/import/options.ts";
import type { ImportReport as Report } from "../../../client/record_files/import/report.ts";
import { type ImportTarget, TopicRules } from "../../../client/record_files/import/target.ts";
import { ResumeError } from "../../../client/record_files/import/resume_token.ts";
import {
  type ImportOptionName,
  type ImportSchemas,
  InvalidOptionError,
} from "../../../client/record_files/import/types.ts";
import { readRecordFile } from "../../../client/record_files/read/read.ts";
import { type ReadOptions, RecordFileError } from "../../../client/record_files/types.ts";
import { TopicRecreatedError } from "../../../client/producer/send_ticket.ts";
import { BodyAbortedError } from "../../../lib/net/body_aborted.ts";
import { charsetOf, resolveEncoding, TextEncodingError } from "../../../lib/text/text_encoding.ts";
import { RegistryError } from "../../registry/core/errors.ts";
import type { RegisteredSchema } from "../../registry/serdes.ts";
import type { FileProblem, ImportQuery, ImportReport } from "../api/transfers.ts";
import { ConsoleError } from "../http/console_error.ts";
import { latestSchema } from "../state/records/record_schemas.ts";

const OPTION_NAMES = {
  encoding: "encoding=",
  format: "format=",
  separator: "separator=",
  columns: "columns=",
  table: "table=true",
  keyColumn: "keyColumn=",
  types: "types=",
  dialect: "dialect=",
  discardTimestamps: "keepTimestamps=false",
  discardPartitions: "keepPartitions=false",
  keepPartitions: "keepPartitions=true",
} as const;

/** A record is parsed in one step on the node's event loop, so its text is limited by what the topic can accept. */
const RECORD_CHARACTERS_MIN = 16 * 1024 * 1024;
/** JSON escapes a byte in up to six characters, and an export can add the original bytes in base64. */
const CHARACTERS_PER_BYTE_MAX = 8;

async function recordCharactersMaxOf(inspector: ClusterClient, topic: string): Promise<number> {
  const rules = await TopicRules.load(inspector, topic);
  return Math.max(RECORD_CHARACTERS_MIN, CHARACTERS_PER_BYTE_MAX * (rules?.bytesMax ?? 0));
}

function parametersOf(options: readonly ImportOptionName[]): string[] {
  return [...new Set(options.map((name) => name.replace(/^discard/, "keep")))];
}

/** Throws `ConsoleError`. */
function toReadOptions(query: ImportQuery, contentType: string): ReadOptions {
  const { encoding = charsetOf(contentType), format, separator, columns, dialect } = query;
  try {
    return {
      separator,
      columns,
      dialect,
      defaultDialect: "export",
      optionNames: OPTION_NAMES,
      encoding: encoding === undefined ? undefined : resolveEncoding(encoding),
      format: format === "jsonl" ? "json" : format,
      formatHint: inferFormatHint(contentType.split(";")[0]),
      table: tableOptions(query, OPTION_NAMES),
      discardTimestamps: query.keepTimestamps === false,
      discardPartitions: query.keepPartitions === false,
    };
  } catch (error) {
    if (!(error instanceof TextEncodingError || error instanceof InvalidOptionError)) throw error;
    const field = error instanceof InvalidOptionError ? error.option : "encoding";
    throw new ConsoleError(409, "INVALID_REQUEST", `${field}: ${error.message}.`, field);
  }
}

async function openSchemas(
  serviceHost: ServiceHost,
  cluster: ClusterClient,
  topic: string,
  { message, keyMessage }: ImportQuery,
  schema: RegisteredSchema | undefined,
): Promise<ImportSchemas> {
  const { RegistrySchemas } = await import("../../registry/import_schemas.ts");
  const { sharedRegistry } = await import("../../registry/registry.ts");
  const { sharedSerdes } = await import("../../registry/serdes.ts");
  return new RegistrySchemas({
    cluster,
    topic,
    registry: sharedRegistry(serviceHost),
    serdes: sharedSerdes(serviceHost),
    key: { message: keyMessage, messageOption: "keyMessage=" },
    value: { schema, message, messageOption: "message=", schemaOption: "schema=" },
  });
}

export interface ImportRequest {
  readonly caller: Caller;
  readonly cluster: ClusterClient;
  /** The node's own client, because the caller may lack the DescribeConfigs and Read permissions. */
  readonly inspector: ClusterClient;
  readonly topic: string;
  readonly target: ImportTarget;
  readonly query: ImportQuery;
  readonly contentType: string;
}

/** Throws `ConsoleError`. */
export async function createImport(
  serviceHost: ServiceHost,
  request: ImportRequest,
): Promise<RecordImport> {
  const { caller, cluster, inspector, topic, target, query, contentType } = request;
  const { dryRun, prefix: isPrefix, resume: resumeToken, keepPartitions } = query;
  if (isPrefix && !dryRun) {
    throw new ConsoleError(409, "INVALID_REQUEST", "prefix: Requires dryRun=true.", "prefix");
  }
  const readOptions = {
    ...toReadOptions(query, contentType),
    recordCharactersMax: await recordCharactersMaxOf(inspector, topic),
  };
  const schema = query.schema ? await latestSchema(serviceHost, caller, query.schema) : undefined;
  try {
    return new RecordImport({
      cluster,
      inspector,
      topic,
      target,
      dryRun,
      isPrefix,
      resumeToken,
      keepPartitions,
      read: (chunks) => readRecordFile(chunks, readOptions),
      openSchemas: () => openSchemas(serviceHost, cluster, topic, query, schema),
      serializesAll: schema !== undefined,
      optionNames: OPTION_NAMES,
      clock: serviceHost.clock,
      scheduler: serviceHost.scheduler,
    });
  } catch (error) {
    throw asConsoleError(error);
  }
}

/** Converts the errors that are specific to an import, and returns all others unchanged. */
export function asConsoleError(error: unknown): unknown {
  if (error instanceof RecordFileError || error instanceof TopicRecreatedError) {
    return new ConsoleError(409, "INVALID_REQUEST", error.message.replace(/\.?$/, "."));
  }
  if (error instanceof ResumeError) {
    return new ConsoleError(409, "INVALID_REQUEST", `${error.message}.`, "resume");
  }
  if (error instanceof BodyAbortedError) {
    return new ConsoleError(error.status, "INVALID_REQUEST", error.message);
  }
  if (error instanceof RegistryError) {
    const message = `The schema registry cannot be read: ${error.message}.`;
    return new ConsoleError(503, "BROKER_NOT_AVAILABLE", message);
  }
  return error;
}

function toFileProblem(error: unknown): FileProblem | null {
  if (!(error instanceof RecordFileError)) return null;
  const { line, reason: message, options, cause } = error;
  const encodings = cause instanceof TextEncodingError ? [...cause.candidates] : [];
  return { line, message, options: parametersOf(options), encodings };
}

export function reportJson(report: Report, dryRun: boolean, error?: unknown): ImportReport {
  const { written, bytesRead, records, tombstones, skipped, alreadyWritten, detected } = report;
  return {
    written,
    refused: report.rejected,
    problems: report.problems.map(({ line, ordinal, message, options }) => (
      { line, record: ordinal, message, options: parametersOf(options) }
    )),
    dryRun,
    bytesRead,
    records,
    tombstones,
    skipped,
    alreadyWritten,
    warnings: report.warnings.map(({ code, line, message }) => ({
      code,
      message: line === null ? message : `Line ${line}: ${message}`,
      remedy: null,
      values: line === null ? {} : { line } as Record<string, number>,
    })),
    detected: detected && {
      format: detected.format,
      encoding: detected.encoding,
      separator: detected.separator ?? null,
      columns: detected.columns?.slice() ?? null,
    },
    unconfirmed: report.unconfirmedCount,
    unconfirmedRanges: [...report.unconfirmed],
    resume: report.resumeToken,
    preview: [...report.preview],
    fileProblem: toFileProblem(error),
  };
}
