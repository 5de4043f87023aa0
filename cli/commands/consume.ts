/** `consume`: reads records by partition and offset or time. */
import type { StartPosition } from "../../client/consumer/reader.ts";
import {
  type CompactRecord,
  formatCompact,
  type SchemaRendering,
} from "../../client/record_files/write_compact.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { type Command, ExitCode, onlyArgument, PROGRAM, timestamp } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { BufferedOutput, printError, Progress } from "../format/output.ts";
import type { Serdes } from "../../services/registry/serdes.ts";
import {
  ISOLATION_OPTION,
  isolationFrom,
  openTransactionWarning,
  selectedPartitions,
} from "../records/read_options.ts";
import { TopicReader } from "../records/topic_reader.ts";
import { displayText, separatorFrom } from "../format/record_text.ts";

function positionFrom(args: Arguments): StartPosition {
  const time = args.text("time");
  const offset = args.text("offset");
  if (time !== undefined && offset !== undefined) {
    throw new ArgumentError("--offset and --time are mutually exclusive");
  }
  if (time !== undefined) return { timestamp: timestamp(time, "time") };
  if (offset === undefined || offset === "beginning" || offset === "end") {
    return offset ?? "beginning";
  }
  return { offset: args.integer("offset")! };
}

type Writer = (topic: string, partition: number, record: CompactRecord) => void;

const encoder = new TextEncoder();

/** Returns a function that prints a record in the format that the options select. */
function recordWriter(args: Arguments, output: BufferedOutput): Writer {
  if (args.has("json")) {
    return (topic, partition, record) =>
      output.writeText(`${formatCompact(topic, partition, record)}\n`);
  }
  const customSeparator = separatorFrom(args);
  const separator = customSeparator ?? "\t";
  const withKeys = args.has("keys") || customSeparator !== undefined;
  const newline = encoder.encode("\n");
  const writePart = (bytes: Uint8Array | null, decoded?: SchemaRendering | null) =>
    output.write(decoded ? encoder.encode(decoded.json) : bytes ?? encoder.encode("null"));
  return (_topic, _partition, record) => {
    if (args.has("headers")) {
      const headers = record.headers.map(([name, value]) =>
        `${displayText(name)}=${displayText(value)}`
      );
      output.writeText(`${headers.join(",")}${separator}`);
    }
    if (withKeys) {
      writePart(record.key, record.decodedKey);
      output.writeText(separator);
    }
    writePart(record.value, record.decodedValue);
    output.write(newline);
  };
}

export const consume: Command = {
  name: "consume",
  summary: "Read records from a topic",
  usage: "consume TOPIC [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    partition: {
      value: "N",
      letter: "p",
      repeated: true,
      summary: "Partition to read (default: all)",
    },
    offset: {
      value: "OFFSET",
      letter: "o",
      summary: "Start at beginning, end, N, or -N from end (default: beginning)",
    },
    time: { value: "TIME", summary: "Start at this time: ISO 8601 or Unix milliseconds" },
    follow: {
      letter: "f",
      summary: "Wait for new records (default: exit at the end of the topic)",
    },
    max: { value: "N", letter: "n", summary: "Exit after N records (default: no limit)" },
    isolation: ISOLATION_OPTION,
    keys: { letter: "k", summary: "Print the key before each value" },
    "key-separator": {
      value: "TEXT",
      letter: "K",
      summary: "Separator between key and value (default: tab)",
    },
    headers: { letter: "H", summary: "Print the headers before each record" },
    schema: { summary: "Decode records to JSON with the schema registry" },
    json: { summary: "Print each record and its metadata as a line of JSON" },
  },
  async run(args) {
    if (!args.has("schema")) return await read(args);
    const { withSerdes } = await import("../connection/schema_registry.ts");
    return await withSerdes(args, (serdes) => read(args, serdes));
  },
};

async function read(args: Arguments, serdes?: Serdes): Promise<number> {
  const topic = onlyArgument(args, "topic name");
  const position = positionFrom(args);
  const max = args.integer("max", 1) ?? Infinity;
  const output = new BufferedOutput();
  const prepare = serdes &&
    (await import("../records/decode_records.ts")).recordDecoder(serdes, topic);
  const write = recordWriter(args, output);
  return await withCluster(args, async (cluster, config) => {
    const partitions = selectedPartitions(args, await cluster.topic(topic));
    const progress = new Progress(() => `${pluralize(reader.count, "record")} read`);
    const warn = (message: string) => printError(`${PROGRAM}: ${message}`);
    const reader = new TopicReader(cluster, topic, {
      max,
      isolation: isolationFrom(args, config),
      onRecord: (partition, record) => write(topic, partition, record),
      onProgress() {
        // On a terminal, the printed records already show progress.
        output.flush();
        if (!Deno.stdout.isTerminal()) progress.tick();
      },
      warn,
      prepare,
    });
    try {
      if (args.has("follow")) await reader.follow(partitions, position);
      else for (const partition of partitions) await reader.read(partition, position);
    } finally {
      output.flush();
      progress.end();
    }
    if (reader.blocked.length > 0) warn(openTransactionWarning(reader.blocked));
    if (Deno.stderr.isTerminal()) printError(`${pluralize(reader.count, "record")} read.`);
    return ExitCode.OK;
  });
}
