/** `produce`: writes the lines of standard input or a file as records. */
import type { ClusterClient } from "../../client/cluster.ts";
import { findTarget, type ImportTarget } from "../../client/record_files/import/target.ts";
import { readRecordFile } from "../../client/record_files/read/read.ts";
import type { FileRecord, ReadItem } from "../../client/record_files/types.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { type Command, ExitCode, InputError, keyValue, onlyArgument } from "../command.ts";
import { CONNECT_OPTIONS } from "../connection/connect.ts";
import {
  encodingFrom,
  printOutcome,
  printPassJson,
  printProblem,
  runPass,
  withDestination,
  WRITE_OPTIONS,
} from "../records/import_run.ts";
import { InputFile } from "../format/input_file.ts";
import { inputLines, LINE_BYTES_MAX } from "../format/input_lines.ts";
import { separatorFrom } from "../format/record_text.ts";
import { printError } from "../format/output.ts";

const encoder = new TextEncoder();

/** After this many rejected lines, the input is assumed to be in the wrong format. */
const REJECTED_LINES_MAX = 100;

const OPTION_NAMES = {
  encoding: "--encoding",
  format: "takhin import --format",
  table: "takhin import --table",
  dialect: "takhin import --dialect",
  discardTimestamps: "--discard-timestamps",
  discardPartitions: "takhin import --discard-partitions",
  keepPartitions: "takhin import --keep-partitions",
} as const;

type InputReader = (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<ReadItem>;

/** Returns the line's record, the reason why it has none, or null for a line to skip. */
type LineParser = (line: Uint8Array) => FileRecord | string | null;

/** The key and headers that the options specify for all records. */
function commonFields(
  args: Arguments,
): { fixedKey: Uint8Array | null; headers: FileRecord["headers"] } {
  const headers = args.texts("header").map((text) => {
    const [name, value] = keyValue(text, "header");
    return [encoder.encode(name), encoder.encode(value)] as const;
  });
  const key = args.text("key");
  return { fixedKey: key === undefined ? null : encoder.encode(key), headers };
}

function lineParser(args: Arguments): LineParser {
  const { fixedKey, headers } = commonFields(args);
  const createRecord = (key: Uint8Array | null, value: Uint8Array) => (
    { key, value, headers, timestamp: undefined, partition: undefined }
  );
  const separator = separatorFrom(args);
  if (separator === undefined) return (value) => createRecord(fixedKey, value);
  if (fixedKey !== null) {
    printError("Warning: --key has no effect with --key-separator.");
  }
  const separatorBytes = encoder.encode(separator);
  return (line) => {
    if (line.length === 0) return null;
    const at = indexOf(line, separatorBytes);
    if (at < 0) return `key separator ${JSON.stringify(separator)} not found`;
    return createRecord(line.subarray(0, at), line.subarray(at + separatorBytes.length));
  };
}

function indexOf(bytes: Uint8Array, needle: Uint8Array): number {
  for (let at = bytes.indexOf(needle[0]); at >= 0; at = bytes.indexOf(needle[0], at + 1)) {
    if (needle.every((byte, i) => bytes[at + i] === byte)) return at;
  }
  return -1;
}

function textReader(args: Arguments): InputReader {
  if (args.text("encoding") !== undefined) throw new ArgumentError("--encoding requires --json");
  const parse = lineParser(args);
  return async function* (chunks) {
    let ordinal = 0;
    for await (const { number: line, bytes } of inputLines(chunks)) {
      const parsed = bytes === null
        ? `the line is longer than ${LINE_BYTES_MAX} bytes`
        : parse(bytes);
      if (parsed === null) continue;
      ordinal++;
      yield typeof parsed === "string"
        ? { type: "rejected", line, ordinal, message: parsed, options: [] }
        : { type: "record", line, ordinal, record: parsed };
    }
  };
}

function jsonReader(args: Arguments): InputReader {
  if (separatorFrom(args) !== undefined) {
    printError("Warning: --key-separator has no effect with --json.");
  }
  const encoding = encodingFrom(args);
  const read: InputReader = (chunks) =>
    readRecordFile(chunks, {
      encoding,
      format: "json",
      defaultDialect: "compact",
      discardTimestamps: args.has("discard-timestamps"),
      optionNames: OPTION_NAMES,
    });
  const { fixedKey, headers } = commonFields(args);
  if (fixedKey === null && headers.length === 0) return read;
  const keyFields = fixedKey === null ? {} : { key: fixedKey, keySource: undefined };
  const apply = (record: FileRecord): FileRecord => ({
    ...record,
    ...keyFields,
    headers: [...record.headers, ...headers],
  });
  return async function* (chunks) {
    for await (const item of read(chunks)) {
      yield item.type === "record" ? { ...item, record: apply(item.record) } : item;
    }
  };
}

/**
 * Creates the topic if the cluster creates topics automatically. The delivery timeout does not apply, so that a wrong
 * bootstrap address or topic name fails quickly.
 */
function findOrCreate(cluster: ClusterClient, topic: string): Promise<ImportTarget> {
  return cluster.withRetries(async () => {
    await cluster.metadata([topic], true);
    return await findTarget(cluster, topic);
  }, null);
}

export const produce: Command = {
  name: "produce",
  summary: "Write lines from standard input or a file to a topic",
  usage: "produce TOPIC [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    file: { value: "FILE", letter: "f", summary: "File to read (default: standard input)" },
    partition: {
      value: "N",
      letter: "p",
      summary: "Partition to write to (default: partition by key)",
    },
    key: { value: "TEXT", letter: "k", summary: "Key for all records (default: none)" },
    "key-separator": {
      value: "TEXT",
      letter: "K",
      summary: "Separator between key and value; use \\t for a tab",
    },
    header: {
      value: "NAME=VALUE",
      letter: "H",
      repeated: true,
      summary: "Header to add to all records",
    },
    json: { summary: "Parse each line as a JSON record" },
    encoding: { value: "NAME", summary: "With --json: text encoding (default: detect Unicode)" },
    "discard-timestamps": {
      summary: "With --json: ignore the timestamps, and use the current time",
    },
    ...WRITE_OPTIONS,
    "json-result": { summary: "Print the result as one JSON object" },
  },
  notes: [
    "Each line is one record, written with acks=all. If a line is rejected, it is reported, the",
    "others are written, and the exit code is 1.",
    "",
    "A JSON record has the fields key, value, headers, timestamp and partition, as printed by",
    "`consume --json`. A key or value is a string, or any other JSON, which is written verbatim.",
    'Use keyBase64 and valueBase64 for binary data, and "value": null for a tombstone.',
    "Exports and the JSON output of kcat and rpk are also accepted.",
    "--key and --partition override a record's fields, and --header adds to its headers.",
  ].join("\n"),
  async run(args) {
    const topic = onlyArgument(args, "topic name");
    const partition = args.integer("partition", 0);
    const parse = args.has("json") ? jsonReader(args) : textReader(args);
    let rejected = 0;
    const read: InputReader = async function* (chunks) {
      for await (const item of parse(chunks)) {
        if (rejected >= REJECTED_LINES_MAX) {
          throw new InputError(`stopped after ${rejected} rejected lines`);
        }
        yield item;
      }
    };
    using input = await InputFile.open(args.text("file"));
    return await withDestination(args, topic, args.has("json"), async (destination) => {
      const target = await findOrCreate(destination.cluster, topic);
      if (partition !== undefined && partition >= target.partitionCount) {
        const last = target.partitionCount - 1;
        throw new ArgumentError(`${topic} has partitions 0 to ${last}, not ${partition}`);
      }
      const pass = await runPass({
        ...destination,
        target,
        read,
        partition,
        keepPartitions: true,
        isProducer: true,
        optionNames: OPTION_NAMES,
        onRejected(problem) {
          rejected++;
          printProblem(problem);
        },
      }, input);
      printOutcome(pass, topic);
      if (args.has("json-result")) printPassJson(pass, topic, false);
      if (pass.failure !== null) throw pass.failure;
      return pass.report.hasRejections ? ExitCode.FAILED : ExitCode.OK;
    });
  },
};
