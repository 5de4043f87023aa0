/** `org.apache.kafka.connect.file.FileStreamSinkConnector`: appends each record's value to a file as a line. */
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { dirname } from "node:path";
import { concatenate } from "../../../lib/bytes.ts";
import { parseConfig } from "../../config/config_def.ts";
import { UTF_8 } from "../../converters/text_converters.ts";
import { ConfigError, DataError, RetriableError } from "../../data/errors.ts";
import type { SinkRecord } from "../../data/record.ts";
import { javaToString } from "../../data/value_text.ts";
import type { SinkConnector, SinkTask, SinkTaskContext } from "../../plugins/plugin.ts";
import { fileKey, findAllowedFile, openAllowedFile, validateFile } from "./allowed_file.ts";

const CONFIG = { file: fileKey("File to append to.") };
const NEWLINE = Uint8Array.of(0x0a);

/** A new file survives a power failure only after its directory is fsynced. */
async function syncDirectory(path: string): Promise<void> {
  if (Deno.build.os === "windows") return;
  const directory = await open(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/** A crash or a full disk can leave part of a line, which would otherwise corrupt the next record. */
async function endsInPartialLine(handle: FileHandle): Promise<boolean> {
  const { size } = await handle.stat();
  if (size === 0) return false;
  const { buffer } = await handle.read(new Uint8Array(1), 0, 1, size - 1);
  return buffer[0] !== NEWLINE[0];
}

class FileSinkTask implements SinkTask {
  private isDirty = false;
  private isDirectorySynced = false;
  private isFirstPut = true;

  constructor(
    private readonly path: string,
    private readonly handle: FileHandle,
    private readonly context: SinkTaskContext,
  ) {}

  async put(records: readonly SinkRecord[]): Promise<void> {
    const parts: Uint8Array[] = [];
    // With several tasks, a partial line may be a write that is in progress.
    if (this.isFirstPut && this.context.taskCount === 1) {
      if (await endsInPartialLine(this.handle).catch(this.failure("read"))) parts.push(NEWLINE);
    }
    this.isFirstPut = false;
    for (const record of records) {
      const { valueSchema, value } = record;
      try {
        const isBytes = value instanceof Uint8Array;
        parts.push(isBytes ? value : UTF_8.encode(javaToString(valueSchema, value)), NEWLINE);
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        await this.context.reject(record, error);
      }
    }
    // A batch is appended with one call, so that the lines of several tasks do not interleave.
    let bytes = concatenate(parts);
    while (bytes.length > 0) {
      this.isDirty = true;
      const { bytesWritten } = await this.handle.write(bytes).catch(this.failure("write to"));
      bytes = bytes.subarray(bytesWritten);
    }
  }

  async flush(): Promise<[]> {
    if (!this.isDirty) return [];
    await this.handle.datasync().catch(this.failure("fsync"));
    if (!this.isDirectorySynced) {
      await syncDirectory(dirname(this.path)).catch(this.failure("fsync the directory of"));
    }
    this.isDirectorySynced = true;
    this.isDirty = false;
    return [];
  }

  close(): Promise<void> {
    return this.handle.close();
  }

  private failure(operation: string): (error: Error) => never {
    return (error) => {
      throw new RetriableError(`failed to ${operation} ${this.path}: ${error.message}`);
    };
  }
}

export const fileSink: SinkConnector = {
  type: "sink",
  config: CONFIG,

  validate: (config, context) => validateFile(parseConfig(CONFIG, config).file, context),

  async open(config, context) {
    const { file } = parseConfig(CONFIG, config);
    const { path } = await findAllowedFile(file, context);
    const flags = constants.O_RDWR | constants.O_APPEND | constants.O_CREAT;
    const handle = await openAllowedFile(file, context, flags);
    if (handle !== null) return new FileSinkTask(path, handle, context);
    throw new ConfigError("file", `failed to create ${file}: its directory does not exist`);
  },
};
