/**
 * Chooses the partition of each record (ADR 21). By default, a key goes where its producers would send
 * it in this topic, so that their later updates and tombstones reach it.
 */
import { bytesEqual } from "../../../lib/bytes.ts";
import { crc32c } from "../../../lib/crypto/crc32c.ts";
import { KEY_HASHES, KeyPlacements, type Partitioner, PARTITIONERS } from "./partitioners.ts";
import { ImportRefusedError, type OptionSpellings, RejectedRecordError } from "./types.ts";
import type { FileRecord, RecordItem } from "../types.ts";

/** This many consecutive records without a key share a partition. Resuming relies on a fixed choice. */
const KEYLESS_RUN_RECORDS = 1_000;

const TRACKED_KEYS_MAX = 50_000;

const PARTITIONER_NAMES: Readonly<Record<Partitioner, string>> = {
  murmur2: "murmur2 (Java's partitioner)",
  crc32: "CRC32 (librdkafka's partitioner)",
  fnv1a: "FNV-1a (Sarama's partitioner)",
};

/** Keep the file's partitions, discard them all, or move only the records with a key. */
const RULES = ["keep", "discard", "move"] as const;

export interface Partitioning {
  readonly rule: typeof RULES[number];
  /** Places the keys that do not keep a partition. */
  readonly partitioner: Partitioner;
}

export const PARTITIONINGS: readonly Partitioning[] = RULES.flatMap((rule) =>
  PARTITIONERS.map((partitioner) => ({ rule, partitioner }))
);

/** Resume tokens contain the checksum of this name, so it must not change. */
export function partitioningName({ rule, partitioner }: Partitioning): string {
  if (rule === "move") return partitioner;
  const keeps = String(rule === "keep");
  return partitioner === "murmur2" ? keeps : `${keeps} ${partitioner}`;
}

export interface PlacementOptions {
  readonly topic: string;
  readonly partitionCount: number;
  /** The partition of all records. It overrides `keepPartitions`. */
  readonly partition?: number;
  /** Undefined leaves the choice to `choose`. */
  readonly keepPartitions?: boolean;
  readonly optionNames: OptionSpellings;
  /** Called for the first key that leaves its partition, unless the user has asked for that. */
  readonly onKeysMoved?: (message: string) => void;
}

/** A set of keys in bounded memory. Once it is full, it may contain any key. */
class KeySet {
  private readonly hashes = new Set<number>();

  private static hashOf(key: Uint8Array): number {
    return KEY_HASHES.murmur2(key) * 2 ** 22 + (crc32c(key) >>> 10);
  }

  add(key: Uint8Array): void {
    if (this.hashes.size < TRACKED_KEYS_MAX) this.hashes.add(KeySet.hashOf(key));
  }

  mayHave(key: Uint8Array): boolean {
    const { size } = this.hashes;
    return size > 0 && (size === TRACKED_KEYS_MAX || this.hashes.has(KeySet.hashOf(key)));
  }
}

export class Placement {
  partitioning: Partitioning;
  private readonly sample = new KeyPlacements();
  private hasKeys = false;
  private isFromTopic = false;
  /** The partition count of the file's source, as the file states it or as its keys reveal it. */
  private sourceCount: number | undefined;
  /** The partitioner that placed the file's keys, if they reveal it. */
  private sourcePartitioner: Partitioner | undefined;
  /** The partitioner that placed the keys that the topic already has, if they prove it. */
  private topicPartitioner: Partitioner | undefined;
  /** Set if each key must confirm the choice, which was made from the first ones. */
  private verifiesKeys = false;
  private hasMovedKeys = false;
  private readonly keysWithoutPartition = new KeySet();
  /** The keys whose partition in the file is not the one that they would get without it. */
  private readonly strayKeys = new KeySet();

  constructor(private readonly options: PlacementOptions) {
    const rule = options.keepPartitions === false ? "discard" : "keep";
    this.partitioning = { rule, partitioner: "murmur2" };
  }

  /** Whether the user has left the partitioning to the import. */
  private get isAutomatic(): boolean {
    return (this.options.partition ?? this.options.keepPartitions) === undefined;
  }

  /** Call it with the first records of the file. Returns true once it needs no more. */
  inspect({ key, partition, topic, partitionCount }: FileRecord): boolean {
    this.hasKeys ||= key !== null;
    if (!this.isAutomatic) return this.hasKeys;
    if (partition === undefined) return false;
    this.isFromTopic ||= topic !== undefined;
    this.sourceCount ??= partitionCount;
    const { sample } = this;
    if (key instanceof Uint8Array) sample.add(key, partition);
    // In a file that is sorted by partition, the first keys look like a topic with one partition.
    return sample.isComplete && (sample.highestPartition > 0 || this.sourceCount !== undefined);
  }

  /** Sets `partitioning` from the inspected records, and from the keys that the topic already has. */
  async choose(topicPartitioner: () => Promise<Partitioner | undefined>): Promise<void> {
    const { sample, options: { partitionCount } } = this;
    const existing = this.topicPartitioner = this.hasKeys ? await topicPartitioner() : undefined;
    this.partitioning = { ...this.partitioning, partitioner: existing ?? "murmur2" };
    const hasSameCount = this.sourceCount === partitionCount;
    this.recognizeSource();
    const source = this.sourcePartitioner;
    // Without a topic or a partitioner, the partitions are what the file's author has asked for.
    if (source === undefined && !this.isFromTopic) return;
    const mustMove = source !== undefined && !hasSameCount && this.sourceCount !== partitionCount;
    const fits = !mustMove && sample.highestPartition < partitionCount;
    if (existing !== undefined && existing !== source) {
      // The topic's keys may be only test records, so they never override partitions that fit.
      this.partitioning = { rule: fits ? "keep" : "move", partitioner: existing };
      this.verifiesKeys = fits;
    } else if (source !== undefined) {
      this.partitioning = { rule: mustMove ? "move" : "keep", partitioner: source };
      this.verifiesKeys = mustMove && existing === undefined;
    }
  }

  private recognizeSource(): void {
    const { sample } = this;
    this.sourcePartitioner = sample.proven();
    if (this.sourcePartitioner !== undefined) {
      this.sourceCount = sample.partitionCountOf(this.sourcePartitioner);
      return;
    }
    if (!this.isFromTopic || (this.sourceCount === undefined && sample.isEmpty)) return;
    // These keys prove no partitioner, so the most likely count is assumed.
    const { partitionCount } = this.options;
    const hadOnePartition = sample.highestPartition === 0 && !sample.matching(partitionCount);
    this.sourceCount ??= hadOnePartition ? 1 : partitionCount;
    this.sourcePartitioner = sample.matching(this.sourceCount);
  }

  /** Continues as the import that is being resumed did, unless the user now asks for another rule. */
  resume(earlier: Partitioning): void {
    if (!this.isAutomatic && earlier.rule !== this.partitioning.rule) return;
    this.verifiesKeys &&= partitioningName(earlier) === partitioningName(this.partitioning);
    this.partitioning = earlier;
  }

  /** `key` is the key as it is written. Throws `RejectedRecordError` and `ImportRefusedError`. */
  partitionOf(item: RecordItem, key: Uint8Array | null): number {
    const { partitioning: { rule }, options: { partition, partitionCount } } = this;
    if (partition !== undefined) return partition;
    const original = rule === "discard" ? undefined : item.record.partition;
    if (original !== undefined && !this.isAutomatic) return this.requested(original);
    if (partitionCount === 1) return 0;
    if (key === null) {
      return (original ?? Math.floor((item.ordinal - 1) / KEYLESS_RUN_RECORDS)) % partitionCount;
    }
    if (rule === "discard" || !this.isAutomatic) return this.hashed(key);
    if (this.verifiesKeys) this.verify(item, key);
    const chosen = rule === "keep" ? this.kept(item, key) : this.hashed(key);
    if (chosen !== (original ?? chosen) && !this.hasMovedKeys) this.reportMovedKeys();
    return chosen;
  }

  private hashed(key: Uint8Array): number {
    return KEY_HASHES[this.partitioning.partitioner](key) % this.options.partitionCount;
  }

  private reportMovedKeys(): void {
    const { partitioning: { partitioner }, options: { topic, onKeysMoved } } = this;
    this.hasMovedKeys = true;
    let basis = `which is assumed, because neither the file nor ${topic} shows one. If its ` +
      "producers use another, their records will go to other partitions than the imported keys";
    if (partitioner === this.sample.proven()) basis = "like the keys in the file";
    if (partitioner === this.topicPartitioner) basis = `like the keys that ${topic} already has`;
    onKeysMoved?.(
      `Keys move to other partitions. They are placed with ${
        PARTITIONER_NAMES[partitioner]
      }, ${basis}.`,
    );
  }

  private requested(partition: number): number {
    if (partition < this.options.partitionCount) return partition;
    throw new RejectedRecordError(this.missingPartition(partition), ["keepPartitions"]);
  }

  private missingPartition(partition: number): string {
    const { topic, partitionCount } = this.options;
    return `${topic} has partitions 0 to ${partitionCount - 1}, not ${partition}`;
  }

  private kept({ line, record }: RecordItem, key: Uint8Array): number {
    const { sourcePartitioner, options: { partitionCount, optionNames } } = this;
    const { partition, key: exportedKey } = record;
    const hashed = this.hashed(key);
    if (partition === hashed) return partition;
    // Another schema ID changes the bytes that producers hash.
    const isRewritten = key !== exportedKey && exportedKey instanceof Uint8Array &&
      !bytesEqual(key, exportedKey);
    if (isRewritten && (sourcePartitioner !== undefined || this.verifiesKeys)) return hashed;
    const discard = `partition all records by key by using ${optionNames.discardPartitions}`;
    if (partition !== undefined && partition >= partitionCount) {
      const reason = `${this.missingPartition(partition)}, and the file does not show how its ` +
        `keys were partitioned. Add partitions to the topic, or ${discard}.`;
      throw new ImportRefusedError(line, reason, ["discardPartitions"]);
    }
    const [own, others] = partition === undefined
      ? [this.keysWithoutPartition, this.strayKeys]
      : [this.strayKeys, this.keysWithoutPartition];
    if (others.mayHave(key)) {
      const reason = "Only some records have a partition, so the records of this key may end up " +
        `in two partitions. Add the missing partitions to the file, or ${discard}.`;
      throw new ImportRefusedError(line, reason, ["discardPartitions"]);
    }
    own.add(key);
    return partition ?? hashed;
  }

  private verify({ line, record }: RecordItem, key: Uint8Array): void {
    const { partition, partitionCount: statedCount } = record;
    if (partition === undefined || key.length === 0) return;
    const { topic, partitionCount, optionNames } = this.options;
    const { rule, partitioner } = this.partitioning;
    const name = PARTITIONER_NAMES[partitioner];
    const hash = KEY_HASHES[partitioner](record.key instanceof Uint8Array ? record.key : key);
    const refusal = (problem: string, alternative: string) =>
      new ImportRefusedError(
        line,
        `The key is in partition ${partition}, but ${problem}. Keep the file's partitions by using ` +
          `${optionNames.keepPartitions}, or ${alternative} by using ${optionNames.discardPartitions}.`,
        ["keepPartitions", "discardPartitions"],
      );
    if (rule === "keep") {
      if (hash % partitionCount === partition) return;
      throw refusal(
        `the keys that ${topic} already has follow ${name}, which puts it in partition ` +
          `${hash % partitionCount}`,
        "follow the topic's keys",
      );
    }
    // The source may have gained partitions while its records were written.
    const matches = hash % this.sourceCount! === partition ||
      hash % (statedCount ?? partitionCount) === partition;
    if (matches) return;
    throw refusal(
      `the file's first keys follow ${name} with a partition count of ${this.sourceCount}, so its ` +
        `place among this topic's ${partitionCount} partitions is unknown`,
      "partition all records by key",
    );
  }
}
