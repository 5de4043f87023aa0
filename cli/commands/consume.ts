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
import { BufferedOutput, complain, counted, Progress } from "../format/output.ts";
import type { Serdes } from "../../services/registry/serdes.ts";
import {
  chosenPartitions,
  ISOLATION_OPTION,
  isolationFrom,
  openTransactionWarning,
} from "../records/read_options.ts";
import { Reading } from "../records/reading.ts";
import { displayText, separatorFrom } from "../format/record_text.ts";

function positionFrom(args: Arguments): StartPosition {
  const time = args.text("time");
  const offset = args.text("offset");
  if (time !== undefined && offset !== undefined) {
    throw new ArgumentError("--offset and --time exclude each other");
  }
  if (time !== undefined) return { timestamp: timestamp(time, "time") };
  if (offset === undefined || offset === "beginning" || offset === "end") {
    return offset ?? "beginning";
  }
  return { offset: args.integer("offset")! };
}

type Writer = (topic: string, partition: number, record: CompactRecord) => void;

const encoder = new TextEncoder();

/** How a record is written, as the options say. */
function recordWriter(args: Arguments, output: BufferedOutput): Writer {
  if (args.has("json")) {
    return (topic, partition, record) =>
      output.writeText(`${formatCompact(topic, partition, record)}\n`);
  }
  const chosen = separatorFrom(args);
  const separator = chosen ?? "\t";
  const withKeys = args.has("keys") || chosen !== undefined;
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
  summary: "Reads a topic's records up to its present end or, with --follow, until it is stopped.",
  usage: "consume TOPIC [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    partition: {
      value: "N",
      letter: "p",
      repeated: true,
      summary: "Reads this partition (all of them).",
    },
    offset: {
      value: "WHERE",
      letter: "o",
      summary: "beginning, end, an offset, or -N from the end (beginning).",
    },
    time: { value: "TIME", summary: "Begins at a time: milliseconds since 1970, or ISO 8601." },
    follow: { letter: "f", summary: "Goes on with what comes in, until it is stopped." },
    max: { value: "N", letter: "n", summary: "Ends after so many records." },
    isolation: ISOLATION_OPTION,
    keys: { letter: "k", summary: "Writes keys before values." },
    "key-separator": {
      value: "TEXT",
      letter: "K",
      summary: "What stands between key and value (a tab).",
    },
    headers: { letter: "H", summary: "Writes headers first." },
    schema: { summary: "Shows data with a schema of the registry as JSON." },
    json: { summary: "Writes one JSON object a line, with everything." },
  },
  async run(args) {
    if (!args.has("schema")) return await read(args);
    const { withSerdes } = await import("../connection/schema_registry.ts");
    return await withSerdes(args, (serdes) => read(args, serdes));
  },
};

async function read(args: Arguments, serdes?: Serdes): Promise<number> {
  const topic = onlyArgument(args, "the topic's name");
  const position = positionFrom(args);
  const max = args.integer("max", 1) ?? Infinity;
  const output = new BufferedOutput();
  const prepare = serdes &&
    (await import("../records/decode_records.ts")).recordDecoder(serdes, topic);
  const write = recordWriter(args, output);
  return await withCluster(args, async (cluster, config) => {
    const partitions = chosenPartitions(args, await cluster.topic(topic));
    const progress = new Progress(() => `${counted(reading.count, "record")} read`);
    const warn = (message: string) => complain(`${PROGRAM}: ${message}`);
    const reading = new Reading(cluster, topic, {
      max,
      isolation: isolationFrom(args, config),
      onRecord: (partition, record) => write(topic, partition, record),
      onProgress() {
        // On a terminal the records themselves show that it goes on.
        output.flush();
        if (!Deno.stdout.isTerminal()) progress.tick();
      },
      warn,
      prepare,
    });
    try {
      if (args.has("follow")) await reading.follow(partitions, position);
      else for (const partition of partitions) await reading.read(partition, position);
    } finally {
      output.flush();
      progress.end();
    }
    if (reading.blocked.length > 0) warn(openTransactionWarning(reading.blocked));
    if (Deno.stderr.isTerminal()) complain(`${counted(reading.count, "record")} read.`);
    return ExitCode.OK;
  });
}
