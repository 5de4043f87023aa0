/** Completes the tiered topics of a new snapshot with the records that only the object store has. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { partitionPrefix } from "../remote/layout.ts";
import type { SnapshotPartition, SnapshotTopic } from "./manifest.ts";
import { type DownloadedRecords, RemoteRecords, type RemoteSource } from "./remote_records.ts";

/** The download leaves the rest of the free space, because the broker may use the same disk. */
const FREE_SPACE_FRACTION_MAX = 0.9;

const MIB = 1024 * 1024;

/** The remote records cannot be included. The message gives the cause and a possible fix. */
export class RemoteRecordsError extends Error {
  override name = "RemoteRecordsError";
}

export interface RemoteTopicsOptions {
  readonly files: FileSystem;
  /** The snapshot's directory. */
  readonly directory: string;
  /** The source's object store, if it is known. `open` is called only if records are missing. */
  readonly store?: { readonly url: string; open(): Promise<RemoteSource> };
  readonly onStep: (step: string) => void;
  readonly onBytes?: (bytes: number, totalBytes: number) => void;
}

export interface CompletedTopics {
  readonly topics: readonly SnapshotTopic[];
  readonly downloadedBytes: number;
}

function unreadableError(topic: string, problem: string, url?: string): RemoteRecordsError {
  return new RemoteRecordsError(
    `failed to read the remote records of topic ${topic}${
      url ? ` from ${url}` : ""
    }: ${problem}; ` +
      "run this command with the broker's --config and its credentials for the object store, or " +
      `omit the topic with --all-topics --exclude-topic ${topic}`,
  );
}

function requireSpace(
  { files, directory }: RemoteTopicsOptions,
  bytes: number,
  topics: readonly string[],
): void {
  const { usableBytes } = files.space(directory);
  if (bytes <= usableBytes * FREE_SPACE_FRACTION_MAX) return;
  throw new RemoteRecordsError(
    `the remote records of ${topics.join(", ")} need ${Math.ceil(bytes / MIB)} MiB, but ` +
      `${directory} has only ${Math.floor(usableBytes / MIB)} MiB free; choose a larger disk, or ` +
      "omit topics with --all-topics --exclude-topic NAME",
  );
}

/** Replaces each `remoteStartOffset` with the records that it refers to. Throws `RemoteRecordsError`. */
export async function withRemoteRecords(
  topics: readonly SnapshotTopic[],
  options: RemoteTopicsOptions,
): Promise<CompletedTopics> {
  const { files, store, onStep, onBytes = () => {} } = options;
  const tiered = topics.filter(({ partitions }) =>
    partitions.some(({ remoteStartOffset }) => remoteStartOffset !== undefined)
  );
  if (tiered.length === 0) return { topics, downloadedBytes: 0 };
  if (store === undefined) throw unreadableError(tiered[0].name, "takhin.remote.url is not set");
  const reading = <T>(topic: string, read: Promise<T>): Promise<T> =>
    read.catch((error) => {
      throw error instanceof StoreError ? unreadableError(topic, error.message, store.url) : error;
    });
  const io = await reading(tiered[0].name, store.open());
  let totalBytes = 0;
  let downloadedBytes = 0;
  const downloads = new Map<SnapshotPartition, RemoteRecords>();
  for (const { name, id, partitions } of tiered) {
    onStep(`listing the remote records of ${name}`);
    for (const each of partitions) {
      if (each.remoteStartOffset === undefined) continue;
      const records = new RemoteRecords({
        files,
        io,
        prefix: partitionPrefix(name, id, each.partition),
        range: { startOffset: each.remoteStartOffset, endOffset: each.startOffset },
        directory: joinPath(options.directory, `${name}-${each.partition}`),
        onBytes: (bytes) => onBytes(downloadedBytes += bytes, totalBytes),
      });
      totalBytes += await reading(name, records.measure());
      downloads.set(each, records);
    }
  }
  requireSpace(options, totalBytes, tiered.map(({ name }) => name));
  onBytes(0, totalBytes);
  const completed: SnapshotTopic[] = [];
  for (const topic of topics) {
    const partitions: SnapshotPartition[] = [];
    for (const each of topic.partitions) {
      const download = downloads.get(each);
      if (download !== undefined) onStep(`downloading ${topic.name}-${each.partition}`);
      partitions.push(
        download ? prepend(await reading(topic.name, download.download()), each) : each,
      );
    }
    completed.push({ ...topic, partitions });
  }
  return { topics: completed, downloadedBytes };
}

function prepend(
  { startOffset, files, records }: DownloadedRecords,
  { remoteStartOffset: _, ...local }: SnapshotPartition,
): SnapshotPartition {
  return {
    ...local,
    startOffset,
    files: [...files, ...local.files],
    records: records + local.records,
  };
}
