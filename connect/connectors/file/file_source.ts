/** `org.apache.kafka.connect.file.FileStreamSourceConnector`: one record for each line of a file. */
import { constants } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { customKey, InvalidValue, key, parseConfig, type Parsed } from "../../config/config_def.ts";
import { DataError } from "../../data/errors.ts";
import type { ConnectRecord, JsonObject } from "../../data/record.ts";
import { STRING } from "../../data/schema.ts";
import type { SourceBatch, SourceConnector, SourceTaskContext } from "../../plugins/plugin.ts";
import {
  fileKey,
  findAllowedFile,
  isSameFile,
  openAllowedFile,
  validateFile,
} from "./allowed_file.ts";
import { LineReader } from "./line_reader.ts";

const POLL_INTERVAL_MS = 200;

const CONFIG = {
  file: fileKey("File to read."),
  topic: customKey("STRING", { doc: "Topic to write to.", importance: "HIGH" }, (text) => {
    if (text === "") throw new InvalidValue("String must be non-empty");
    return text;
  }),
  "batch.size": key.int({
    doc: "Maximum number of lines in a batch.",
    default: "2000",
    min: 1,
    importance: "LOW",
  }),
};
type Config = Parsed<typeof CONFIG>;

function positionOf({ position }: JsonObject): number {
  if (position === undefined) {
    throw new DataError("Offset objects should either be null or contain the key 'position'");
  }
  if (typeof position === "number" && Number.isSafeInteger(position) && position >= 0) {
    return position;
  }
  throw new DataError(
    "The value for the 'position' key in the offset must be a non-negative integer",
  );
}

function waitForPoll({ clock, signal }: SourceTaskContext): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.schedule(signal.aborted ? 0 : POLL_INTERVAL_MS, finish);
    signal.addEventListener("abort", finish);
    function finish() {
      timer.cancel();
      signal.removeEventListener("abort", finish);
      resolve();
    }
  });
}

function recordOf(topic: string, value: string, timestamp: number): ConnectRecord {
  return {
    topic,
    partition: null,
    keySchema: null,
    key: null,
    valueSchema: STRING,
    value,
    timestamp,
    headers: [],
    origin: null,
  };
}

/** Follows an open file until the task stops, or until it is read to the end and another file has its name. */
async function* follow(
  handle: FileHandle,
  reader: LineReader,
  { file, topic, "batch.size": batchSize }: Config,
  context: SourceTaskContext,
): AsyncGenerator<SourceBatch> {
  let isReplaced = false;
  while (!context.signal.aborted) {
    const lines = await reader.read(handle, batchSize);
    const { position } = reader;
    const lagBytes = Math.max(0, (await handle.stat()).size - position);
    context.report({ lagBytes });
    if (lines === null) {
      context.logger.warn("file was truncated or replaced; reading it from the start", { file });
    }
    if (lines === null || lines.length > 0) {
      const now = context.clock.now();
      const records = (lines ?? []).map((line) => recordOf(topic, line, now));
      yield { records, offsets: [{ partition: { filename: file }, offset: { position } }] };
    } else if (isReplaced) {
      if (lagBytes === 0) return;
      const fields = { file, position, bytes: lagBytes };
      return context.logger.warn(
        "replaced file ends in an incomplete line, which is not read",
        fields,
      );
    } else {
      await waitForPoll(context);
      const { info } = await findAllowedFile(file, context);
      isReplaced = info !== null && !await isSameFile(handle, info);
    }
  }
}

export const fileSource: SourceConnector = {
  type: "source",
  config: CONFIG,
  tasksMax: 1,

  validate: (config, context) => validateFile(parseConfig(CONFIG, config).file, context),

  checkOffsets(_config, offsets) {
    for (const { partition, offset } of offsets) {
      if (offset === null) continue;
      positionOf(offset);
      if (!Object.hasOwn(partition, "filename")) {
        throw new DataError("Partition objects should contain the key 'filename'");
      }
    }
  },

  async *read(raw, context) {
    const config = parseConfig(CONFIG, raw);
    const { file } = config;
    const offset = context.offset({ filename: file });
    const reader = new LineReader(file, offset === null ? 0 : positionOf(offset));
    let hasWarned = false;
    while (!context.signal.aborted) {
      const handle = await openAllowedFile(file, context, constants.O_RDONLY);
      if (handle === null) {
        if (!hasWarned) {
          context.logger.warn("file not found; waiting for it to be created", { file });
        }
        hasWarned = true;
        context.report({ phase: "waiting for the file" });
        await waitForPoll(context);
        continue;
      }
      try {
        yield* follow(handle, reader, config, context);
      } finally {
        await handle.close();
      }
    }
  },
};
