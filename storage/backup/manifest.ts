/**
 * `snapshot.json`, the list of what a snapshot of topics holds. It is written last: a folder without
 * it is no snapshot.
 *
 * Beside it lies a folder for each partition, `TOPIC-N`, with the partition's segments (`.log`) and
 * their aborted transactions (`.txnindex`). Everything else that a log has is made from these.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MalformedFileError } from "../text_formats.ts";
import { topicNameProblem } from "../topic_partition.ts";

export const MANIFEST_FILE = "snapshot.json";

const FORMAT_VERSION = 1;

/** A file of a partition's folder. */
export interface SnapshotFile {
  readonly name: string;
  /** In bytes. */
  readonly length: number;
  /** CRC-32C of the whole file, as eight hexadecimal digits. */
  readonly crc32c: string;
}

export interface SnapshotPartition {
  readonly partition: number;
  /** The epoch of the partition's leader when the snapshot was taken. */
  readonly leaderEpoch: number;
  readonly startOffset: number;
  /** The cut: the first offset that is not in the snapshot. */
  readonly endOffset: number;
  /** Records in all batches of the files, those of control batches left out. */
  readonly records: number;
  /** Ascending by name. */
  readonly files: readonly SnapshotFile[];
}

export interface SnapshotTopic {
  readonly name: string;
  readonly id: string;
  /** The topic's own configs. */
  readonly configs: Readonly<Record<string, string>>;
  /** Ascending, from 0 on, without gaps. */
  readonly partitions: readonly SnapshotPartition[];
}

export interface SnapshotManifest {
  /** ISO 8601. */
  readonly createdAt: string;
  /** Of which cluster and node the topics are. */
  readonly clusterId: string;
  readonly nodeId: number;
  /** The version of the program that took the snapshot. */
  readonly programVersion: string;
  /** A producer id that nobody in these topics has, nor a larger one. */
  readonly nextProducerId: number;
  readonly topics: readonly SnapshotTopic[];
}

/** Writes the manifest, which makes a snapshot of the folder. */
export function writeManifest(
  files: FileSystem,
  folder: string,
  manifest: SnapshotManifest,
): void {
  const text = JSON.stringify({ formatVersion: FORMAT_VERSION, ...manifest }, null, 1);
  files.writeFileAtomic(joinPath(folder, MANIFEST_FILE), new TextEncoder().encode(text), true);
}

/**
 * Reads the manifest of a snapshot. Throws `MalformedFileError` where the folder has none or it is
 * not as it must be: what it says is used as paths.
 */
export function readManifest(files: FileSystem, folder: string): SnapshotManifest {
  const path = joinPath(folder, MANIFEST_FILE);
  if (!files.exists(path)) {
    throw new MalformedFileError(`${folder} is no snapshot: there is no ${MANIFEST_FILE} in it`);
  }
  try {
    const json = JSON.parse(new TextDecoder().decode(files.readFile(path)));
    return manifestOf(new Field(json, "it"));
  } catch (error) {
    throw new MalformedFileError(`Cannot read ${path}: ${(error as Error).message}`);
  }
}

/** A value of the JSON text, with the words for where it stands. */
class Field {
  constructor(private readonly value: unknown, private readonly what: string) {}

  private fail(expected: string): never {
    throw new Error(`${this.what} is not ${expected}`);
  }

  private get map(): Readonly<Record<string, unknown>> {
    const { value } = this;
    if (typeof value !== "object" || value === null || Array.isArray(value)) this.fail("an object");
    return value as Record<string, unknown>;
  }

  get(name: string): Field {
    return new Field(this.map[name], name);
  }

  list(): Field[] {
    if (!Array.isArray(this.value)) this.fail("a list");
    return this.value.map((each, i) => new Field(each, `${this.what}[${i}]`));
  }

  text(pattern = /[^]*/, expected = "a text"): string {
    const { value } = this;
    return typeof value === "string" && pattern.test(value) ? value : this.fail(expected);
  }

  texts(): Record<string, string> {
    const entries = Object.entries(this.map);
    return Object.fromEntries(entries.map(([key, value]) => [key, new Field(value, key).text()]));
  }

  count(): number {
    const { value } = this;
    const isCount = Number.isSafeInteger(value) && value as number >= 0;
    return isCount ? value as number : this.fail("a whole number from 0 on");
  }
}

function manifestOf(json: Field): SnapshotManifest {
  const version = json.get("formatVersion").count();
  if (version !== FORMAT_VERSION) throw new Error(`format version ${version} is not known`);
  const topics = json.get("topics").list().map(topicOf);
  const names = topics.map(({ name }) => name);
  if (new Set(names).size !== names.length) throw new Error("a topic is in it twice");
  return {
    createdAt: json.get("createdAt").text(),
    clusterId: json.get("clusterId").text(),
    nodeId: json.get("nodeId").count(),
    programVersion: json.get("programVersion").text(),
    nextProducerId: json.get("nextProducerId").count(),
    topics,
  };
}

function topicOf(json: Field): SnapshotTopic {
  const name = json.get("name").text();
  const problem = topicNameProblem(name);
  if (problem !== null) throw new Error(`a topic has a name of which ${problem}`);
  const partitions = json.get("partitions").list().map(partitionOf);
  partitions.forEach(({ partition }, i) => {
    if (partition !== i) throw new Error(`${name} has partition ${partition} in place ${i}`);
  });
  return {
    name,
    id: json.get("id").text(/^[\w-]{22}$/, "a topic id"),
    configs: json.get("configs").texts(),
    partitions,
  };
}

function partitionOf(json: Field): SnapshotPartition {
  return {
    partition: json.get("partition").count(),
    leaderEpoch: json.get("leaderEpoch").count(),
    startOffset: json.get("startOffset").count(),
    endOffset: json.get("endOffset").count(),
    records: json.get("records").count(),
    files: json.get("files").list().map((file) => ({
      name: file.get("name").text(/^\d{20}\.(log|txnindex)$/, "the name of a file"),
      length: file.get("length").count(),
      crc32c: file.get("crc32c").text(/^[0-9a-f]{8}$/, "a checksum"),
    })),
  };
}
