/**
 * Bundle parts read from disk: file listings, state files, the metadata log and recent log lines.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { decodeMetadataRecord, type MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { readRecords } from "../../protocol/records/read.ts";
import { batchesInFile } from "../../storage/segment/batches_in_file.ts";
import { publicMetadataJson } from "../format/stored_secrets.ts";
import type { Part } from "./bundle.ts";

/** Record types that contain or identify credentials. */
const SECRET: readonly MetadataRecord["type"][] = [
  "UserScramCredentialRecord",
  "RemoveUserScramCredentialRecord",
  "DelegationTokenRecord",
  "RemoveDelegationTokenRecord",
];

const MIB = 1024 * 1024;

/** Small files that describe the state of a log directory. */
const STATE_FILES = /^(?:.*-checkpoint|meta\.properties|quorum-state|\.kafka_cleanshutdown)$/;
const STATE_FILE_BYTES_MAX = 64 * 1024;

function* fileLines(files: FileSystem, directory: string): Generator<string> {
  for (const { name, isDirectory } of files.list(directory)) {
    const path = joinPath(directory, name);
    if (isDirectory) yield* fileLines(files, path);
    else {
      const status = files.status(path);
      if (status === null) continue; // The file was deleted after the listing.
      const modified = new Date(status.modifiedMs).toISOString();
      yield `${status.size} ${modified} ${path}\n`;
    }
  }
}

function* stateTexts(files: FileSystem, directory: string): Generator<string> {
  for (const { name, isDirectory } of files.list(directory)) {
    const path = joinPath(directory, name);
    if (isDirectory || !STATE_FILES.test(name)) continue;
    const size = files.status(path)?.size ?? 0;
    if (size > STATE_FILE_BYTES_MAX) yield `== ${path}: ${size} bytes, omitted\n`;
    else yield `== ${path}\n${new TextDecoder().decode(files.readFile(path))}\n`;
  }
}

/** Yields the lines of a log file since `sinceMs`, newest first. */
function* linesOf(files: FileSystem, path: string, sinceMs: number): Generator<string> {
  const lines = new TextDecoder().decode(files.readFile(path)).trimEnd().split("\n");
  for (let i = lines.length - 1; i >= 0; i--) {
    const time = /\d{4}-\d\d-\d\dT[\d:.]+Z/.exec(lines[i])?.[0];
    if (time !== undefined && Date.parse(time) < sinceMs) return;
    yield `${lines[i]}\n`;
  }
}

export function directoryParts(files: FileSystem, config: BrokerConfig, sinceMs: number): Part[] {
  const directories = config.logDirs;
  const metadata = joinPath(
    config.text("metadata.log.dir") ?? directories[0],
    `${CLUSTER_METADATA_TOPIC}-0`,
  );
  const forAllDirectories = (lines: typeof fileLines) => () =>
    directories.flatMap((directory) => [...lines(files, directory)]);
  return [
    { name: "files.txt", bytesMax: 10 * MIB, collect: forAllDirectories(fileLines) },
    { name: "states.txt", bytesMax: MIB, collect: forAllDirectories(stateTexts) },
    {
      name: "metadata_log.jsonl",
      bytesMax: 20 * MIB,
      collect: () => metadataLines(files, metadata),
    },
    {
      name: "log.txt",
      bytesMax: 50 * MIB,
      *collect() {
        const path = config.text("takhin.log.file");
        if (!path) {
          throw new Error(
            "takhin.log.file is not set; attach the output of `journalctl -u takhin` instead",
          );
        }
        for (let age = 0; age < config.number("takhin.log.files.max"); age++) {
          const file = age === 0 ? path : `${path}.${age}`;
          if (!files.exists(file)) return;
          yield* linesOf(files, file, sinceMs);
        }
      },
    },
  ];
}

/** Yields a line of JSON, without credentials, for each record in the directory's snapshots and segments. */
function* metadataLines(files: FileSystem, directory: string): Generator<string> {
  const names = files.list(directory).map(({ name }) => name).sort();
  for (const name of names.filter((each) => /\.(?:checkpoint|log)$/.test(each))) {
    yield `${JSON.stringify({ file: name })}\n`;
    for (const { batch } of batchesInFile(files, joinPath(directory, name))) {
      if (batch.isControl) continue;
      for (const { offset, value } of readRecords(batch)) {
        const record = decodeMetadataRecord(value!);
        if (SECRET.includes(record.type)) continue;
        const data = publicMetadataJson(record);
        yield `${JSON.stringify({ offset, type: record.type, data })}\n`;
      }
    }
  }
}
