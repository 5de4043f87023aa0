/**
 * `snapshot.json`, the manifest of a topic snapshot. It is written last, so a directory without it
 * is not a snapshot.
 *
 * Next to it is one `TOPIC-N` directory per partition, with the segments (`.log`) and transaction
 * indexes (`.txnindex`). All other log files are rebuilt from these.
 */
import { sumOf } from "../../lib/collections/sum.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { MalformedFileError } from "../text_formats.ts";
import { topicNameProblem } from "../topic_partition.ts";

export const MANIFEST_FILE = "snapshot.json";

/** ACLs, quotas, credentials and broker configs, as metadata records. */
export const SETTINGS_FILE = "settings.checkpoint";

const FORMAT_VERSION = 1;

/** Earlier releases reject this version, so they cannot mistake a part for a complete snapshot. */
const PART_FORMAT_VERSION = 2;

/** The offsets `[startOffset, endOffset)`. */
export interface OffsetRange {
  readonly startOffset: number;
  readonly endOffset: number;
}

/** A partition's offsets on its leader, when a part read its cut. */
export interface PartitionCut extends OffsetRange {
  /** The last stable offset, from just before `endOffset`. */
  readonly stableOffset: number;
  readonly leaderEpoch: number;
}

/** A file in a partition directory. */
export interface SnapshotFile {
  readonly name: string;
  /** In bytes. */
  readonly length: number;
  /** CRC-32C of the whole file, as eight hexadecimal digits. */
  readonly crc32c: string;
}

export interface SnapshotPartition {
  readonly partition: number;
  /** The partition's leader epoch at the time of the snapshot. */
  readonly leaderEpoch: number;
  readonly startOffset: number;
  /**
   * The log start offset of a tiered partition, if it is below `startOffset`. The records in between
   * are only in the object store. Snapshots of 0.4.0 and earlier lack them, and later ones never
   * have this field.
   */
  readonly remoteStartOffset?: number;
  /** The first offset that is not in the snapshot. */
  readonly endOffset: number;
  /** The producers whose last transaction has committed, but has no marker in the files. */
  readonly committingProducers?: readonly number[];
  /** Only in a part: compaction has removed no record in favor of one at or above this offset. */
  readonly compactedOffsetMax?: number;
  /**
   * Only after parts are combined: the directory that has the files. Just their first `length`
   * bytes then belong to the snapshot.
   */
  readonly directory?: string;
  /** The number of records in the files, excluding control batches. */
  readonly records: number;
  /** Sorted by name. */
  readonly files: readonly SnapshotFile[];
}

export interface SnapshotTopic {
  readonly name: string;
  readonly id: string;
  /** The topic-level config overrides. */
  readonly configs: Readonly<Record<string, string>>;
  /** The retention and compaction configs that came from broker defaults, as far as they are known. */
  readonly inheritedConfigs?: Readonly<Record<string, string>>;
  /** Only in a part: the leaders' offsets of all partitions of the topic, indexed by partition. */
  readonly clusterOffsets?: readonly PartitionCut[];
  /** Numbered consecutively from 0, except that a part has only its broker's partitions. */
  readonly partitions: readonly SnapshotPartition[];
}

/** The config overrides of a consumer, share or streams group. */
export interface SnapshotGroup {
  readonly groupId: string;
  readonly configs: Readonly<Record<string, string>>;
}

export interface SnapshotSettings {
  /** The checksum of the settings file. Absent if the cluster had no settings. */
  readonly crc32c?: string;
  /** Names the settings that the cluster had, and that the snapshot lacks. */
  readonly omitted: readonly string[];
  /** The internal topics that the cluster had, and that the snapshot lacks. */
  readonly omittedTopics: readonly string[];
  /** Absent if the node had no readable replica of `_schemas`. */
  readonly highestSchemaId?: number;
  /** Set if the cluster is known to have had an authorizer, or authentication on every listener. */
  readonly isSecured?: true;
  /** Absent if it is unknown, or if the snapshot has no groups. */
  readonly offsetsRetentionMinutes?: number;
  /**
   * Only in a part: the IDs of all brokers' log directories. They reveal a restore between two
   * parts, because a restore keeps the cluster ID but none of these.
   */
  readonly directoryIds?: readonly string[];
}

export interface SnapshotManifest {
  /** ISO 8601. */
  readonly createdAt: string;
  /** The cluster and node that the snapshot was taken from. */
  readonly clusterId: string;
  readonly nodeId: number;
  /** The Takhin version that created the snapshot. */
  readonly programVersion: string;
  /** A producer ID above all that occur in these topics. */
  readonly nextProducerId: number;
  readonly topics: readonly SnapshotTopic[];
  /** The groups that have configs. Absent if they were not read, as in earlier releases. */
  readonly groups?: readonly SnapshotGroup[];
  /** Absent in snapshots of earlier releases. */
  readonly settings?: SnapshotSettings;
  /** Present in one broker's part of a cluster snapshot. The names are sorted, and absent for all topics. */
  readonly part?: {
    readonly selectedTopics?: readonly string[];
    readonly excludedTopics?: readonly string[];
  };
}

/** Writes the manifest, which completes the snapshot. */
export function writeManifest(
  files: FileSystem,
  directory: string,
  manifest: SnapshotManifest,
): void {
  const formatVersion = manifest.part === undefined ? FORMAT_VERSION : PART_FORMAT_VERSION;
  const text = JSON.stringify({ formatVersion, ...manifest }, null, 1);
  files.writeFileAtomic(joinPath(directory, MANIFEST_FILE), new TextEncoder().encode(text), true);
}

/**
 * Reads a snapshot's manifest. Throws `MalformedFileError` if it is missing or invalid. Validation
 * is strict, because its values are used in paths.
 */
export function readManifest(files: FileSystem, directory: string): SnapshotManifest {
  const path = joinPath(directory, MANIFEST_FILE);
  if (!files.exists(path)) {
    throw new MalformedFileError(`${directory} is not a snapshot: ${MANIFEST_FILE} not found`);
  }
  try {
    const json = parsePlainJson(new TextDecoder().decode(files.readFile(path)));
    return parseManifest(new Field(json, "the manifest"));
  } catch (error) {
    throw new MalformedFileError(`Cannot read ${path}: ${(error as Error).message}`);
  }
}

/** A JSON value, with its name for error messages. */
class Field {
  constructor(private readonly value: unknown, private readonly label: string) {}

  private fail(expected: string): never {
    throw new Error(`${this.label} must be ${expected}`);
  }

  private get map(): Readonly<Record<string, unknown>> {
    const { value } = this;
    if (typeof value !== "object" || value === null || Array.isArray(value)) this.fail("an object");
    return value as Record<string, unknown>;
  }

  get(name: string): Field {
    return new Field(this.map[name], name);
  }

  has(name: string): boolean {
    return this.map[name] !== undefined;
  }

  list(): Field[] {
    if (!Array.isArray(this.value)) this.fail("an array");
    return this.value.map((each, i) => new Field(each, `${this.label}[${i}]`));
  }

  text(pattern = /[^]*/, expected = "a string"): string {
    const { value } = this;
    return typeof value === "string" && pattern.test(value) ? value : this.fail(expected);
  }

  stringMap(): Record<string, string> {
    const entries = Object.entries(this.map);
    return Object.fromEntries(entries.map(([key, value]) => [key, new Field(value, key).text()]));
  }

  count(): number {
    const { value } = this;
    const isCount = Number.isSafeInteger(value) && value as number >= 0;
    return isCount ? value as number : this.fail("a non-negative integer");
  }
}

function parseManifest(json: Field): SnapshotManifest {
  const version = json.get("formatVersion").count();
  const isPart = version === PART_FORMAT_VERSION && json.has("part");
  if (version !== FORMAT_VERSION && !isPart) {
    throw new Error(`unsupported format version ${version}`);
  }
  const topics = json.get("topics").list().map((topic) => parseTopic(topic, isPart));
  const names = topics.map(({ name }) => name);
  if (new Set(names).size !== names.length) throw new Error("a topic is listed more than once");
  return {
    createdAt: json.get("createdAt").text(),
    clusterId: json.get("clusterId").text(),
    nodeId: json.get("nodeId").count(),
    programVersion: json.get("programVersion").text(),
    nextProducerId: json.get("nextProducerId").count(),
    topics,
    ...json.has("groups") && { groups: json.get("groups").list().map(parseGroup) },
    ...json.has("settings") && { settings: parseSettings(json.get("settings")) },
    ...isPart && { part: parsePart(json.get("part")) },
  };
}

function parsePart(json: Field): SnapshotManifest["part"] {
  const names = (field: string): string[] => json.get(field).list().map((name) => name.text());
  return {
    ...json.has("selectedTopics") && { selectedTopics: names("selectedTopics") },
    ...json.has("excludedTopics") && { excludedTopics: names("excludedTopics") },
  };
}

function parseSettings(json: Field): SnapshotSettings {
  return {
    ...json.has("directoryIds") &&
      { directoryIds: json.get("directoryIds").list().map((id) => id.text()) },
    ...json.has("crc32c") && { crc32c: json.get("crc32c").text() },
    omitted: json.get("omitted").list().map((each) => each.text()),
    omittedTopics: json.get("omittedTopics").list().map((each) => each.text()),
    ...json.has("offsetsRetentionMinutes") &&
      { offsetsRetentionMinutes: json.get("offsetsRetentionMinutes").count() },
    ...json.has("isSecured") && { isSecured: true as const },
    ...json.has("highestSchemaId") && { highestSchemaId: json.get("highestSchemaId").count() },
  };
}

function parseGroup(json: Field): SnapshotGroup {
  return { groupId: json.get("groupId").text(), configs: json.get("configs").stringMap() };
}

function parseTopic(json: Field, isPart: boolean): SnapshotTopic {
  const name = json.get("name").text();
  const problem = topicNameProblem(name);
  if (problem !== null) throw new Error(`invalid topic name: ${problem}`);
  const partitions = json.get("partitions").list().map((each) => parsePartition(each, isPart));
  const clusterOffsets = isPart ? json.get("clusterOffsets").list().map(parseCut) : null;
  partitions.forEach(({ partition, endOffset }, i) => {
    if (clusterOffsets === null) {
      if (partition !== i) throw new Error(`${name} lists partition ${partition} at index ${i}`);
    } else if (endOffset < (clusterOffsets[partition]?.endOffset ?? Infinity)) {
      throw new Error(`${name}-${partition} does not reach its end offset in clusterOffsets`);
    }
  });
  return {
    name,
    id: json.get("id").text(/^[\w-]{22}$/, "a valid topic ID"),
    configs: json.get("configs").stringMap(),
    ...json.has("inheritedConfigs") &&
      { inheritedConfigs: json.get("inheritedConfigs").stringMap() },
    ...clusterOffsets && { clusterOffsets },
    partitions,
  };
}

function parseCut(json: Field): PartitionCut {
  return {
    startOffset: json.get("startOffset").count(),
    leaderEpoch: json.get("leaderEpoch").count(),
    stableOffset: json.get("stableOffset").count(),
    endOffset: json.get("endOffset").count(),
  };
}

function parsePartition(json: Field, isPart: boolean): SnapshotPartition {
  return {
    partition: json.get("partition").count(),
    leaderEpoch: json.get("leaderEpoch").count(),
    startOffset: json.get("startOffset").count(),
    ...json.has("remoteStartOffset") &&
      { remoteStartOffset: json.get("remoteStartOffset").count() },
    endOffset: json.get("endOffset").count(),
    ...json.has("committingProducers") &&
      { committingProducers: json.get("committingProducers").list().map((id) => id.count()) },
    ...isPart && { compactedOffsetMax: json.get("compactedOffsetMax").count() },
    records: json.get("records").count(),
    files: json.get("files").list().map((file) => ({
      name: file.get("name").text(/^\d{20}\.(log|txnindex)$/, "a .log or .txnindex file name"),
      length: file.get("length").count(),
      crc32c: file.get("crc32c").text(/^[0-9a-f]{8}$/, "a checksum of eight hexadecimal digits"),
    })),
  };
}

/** Returns a function to call for each processed file, which reports the running total to `onBytes`. */
export function fileCounter(
  topics: readonly SnapshotTopic[],
  onBytes: (bytes: number, totalBytes: number) => void = () => {},
): (file: SnapshotFile) => void {
  const totalBytes = sumOf(
    topics.flatMap(({ partitions }) => partitions).flatMap(({ files }) => files),
    ({ length }) => length,
  );
  let bytes = 0;
  onBytes(bytes, totalBytes);
  return ({ length }) => onBytes(bytes += length, totalBytes);
}
