/**
 * Combines the parts of a cluster snapshot into one snapshot (ADR 84).
 *
 * Each part lists end offsets for the whole cluster, below which every transaction has all of its
 * commit markers or none. That also holds for the lowest of those offsets in each partition, and
 * every part reaches them, so they are the cut.
 */
import { sumOf } from "../../lib/collections/sum.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { batchesInFile } from "../segment/batches_in_file.ts";
import { LOG_SUFFIX } from "../segment/file_names.ts";
import { readTransactionIndex, transactionIndexBytes } from "../segment/transaction_index.ts";
import type { TopicPartition } from "../topic_partition.ts";
import { mayBeCompacted, SnapshotError } from "./create.ts";
import type {
  OffsetRange,
  PartitionCut,
  SnapshotFile,
  SnapshotManifest,
  SnapshotPartition,
  SnapshotTopic,
} from "./manifest.ts";
import type { VerifiedSegment, VerifiedSnapshot } from "./verify.ts";

const NAMES_SHOWN_MAX = 20;

const HOUR_MS = 3_600_000;

/** After a longer gap between two parts, the earlier ones are probably left over from another backup. */
const PART_GAP_MS_MAX = 12 * HOUR_MS;

export interface SnapshotPart extends VerifiedSnapshot {
  readonly directory: string;
}

/** The offsets `[fromOffset, toOffset)`, which a later part has beyond the cut. */
export interface DroppedOffsets extends TopicPartition {
  readonly fromOffset: number;
  readonly toOffset: number;
}

/** Its `directory` is that of the earliest part, which provides the settings. */
export interface CombinedSnapshot extends SnapshotPart {
  readonly dropped: readonly DroppedOffsets[];
  /** What a restore would lose, as clauses. The operator must accept that explicitly. */
  readonly losses: readonly string[];
  readonly warnings: readonly string[];
}

/** One part's replica of a partition. */
interface Replica {
  readonly part: SnapshotPart;
  readonly partition: SnapshotPartition;
}

function listNames(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_SHOWN_MAX).join(", ");
  const others = names.length - NAMES_SHOWN_MAX;
  return others > 0 ? `${shown} and ${others} more` : shown;
}

/**
 * Combines verified parts, and returns a single complete snapshot unchanged. Only the topics in
 * `topicNames` must be complete, or all if it is null. Throws `SnapshotError` if the parts do not
 * belong together or lack a partition.
 */
export function combineParts(
  files: FileSystem,
  parts: readonly SnapshotPart[],
  topicNames: readonly string[] | null,
): CombinedSnapshot {
  if (parts.length === 1 && parts[0].manifest.part === undefined) {
    const topics = parts[0].manifest.topics.filter(({ name }) =>
      topicNames?.includes(name) ?? true
    );
    return { ...parts[0], dropped: [], losses: remoteLosses(topics), warnings: [] };
  }
  requireOneSet(parts);
  requireOnePartPerBroker(parts);
  return new SnapshotSet(files, parts, topicNames).combine();
}

function remoteLosses(topics: readonly SnapshotTopic[]): string[] {
  return topics.flatMap(({ name, partitions }) => {
    const offsets = sumOf(
      partitions,
      ({ startOffset, remoteStartOffset = startOffset }) => startOffset - remoteStartOffset,
    );
    if (offsets <= 0) return [];
    return `${name} lacks its oldest ${pluralize(offsets, "offset")}, because an earlier release ` +
      "omitted the records in the object store";
  });
}

function requireOneSet(parts: readonly SnapshotPart[]): void {
  const [first] = parts;
  for (const { directory, manifest } of parts) {
    const { clusterId, part } = manifest;
    if (part === undefined) {
      throw new SnapshotError(
        `${directory} was created without --part, so it cannot be combined with other snapshots`,
      );
    }
    if (clusterId !== first.manifest.clusterId) {
      throw new SnapshotError(
        `${directory} is from cluster ${clusterId}, but ${first.directory} is from cluster ` +
          `${first.manifest.clusterId}; specify the parts of one cluster`,
      );
    }
    if (!haveCommonDirectory(first.manifest, manifest)) {
      throw new SnapshotError(
        `the cluster was restored or re-created between ${first.directory} and ${directory}; ` +
          "specify the parts of one backup",
      );
    }
    const { selectedTopics, excludedTopics } = first.manifest.part!;
    const hasSameTopics = String(part.selectedTopics) === String(selectedTopics) &&
      String(part.excludedTopics) === String(excludedTopics);
    if (!hasSameTopics) {
      throw new SnapshotError(
        `${directory} and ${first.directory} were created for different topics; create all ` +
          "parts with the same --topics, --all-topics, --exclude-topic and --without-secrets",
      );
    }
  }
}

/**
 * A part without directory IDs matches any other, because a `metadata.version` before 3.7 has none.
 */
function haveCommonDirectory(a: SnapshotManifest, b: SnapshotManifest): boolean {
  const idsOfA = new Set(a.settings?.directoryIds);
  const idsOfB = new Set(b.settings?.directoryIds);
  return idsOfA.size === 0 || idsOfB.size === 0 || !idsOfA.isDisjointFrom(idsOfB);
}

/**
 * Rejects two different parts of one broker, because a pattern that matches several backups would
 * silently restore the oldest. Two copies of the same part are accepted.
 */
function requireOnePartPerBroker(parts: readonly SnapshotPart[]): void {
  const byBroker = Map.groupBy(parts, ({ manifest }) => manifest.nodeId);
  for (const [nodeId, [first, ...others]] of byBroker) {
    const other = others.find(({ manifest }) => manifest.createdAt !== first.manifest.createdAt);
    if (other === undefined) continue;
    throw new SnapshotError(
      `${describePart(first)} and ${describePart(other)} are both parts of broker ${nodeId}; ` +
        "specify the parts of one backup",
    );
  }
}

function describePart({ directory, manifest }: SnapshotPart): string {
  return `${directory} (${manifest.createdAt})`;
}

function timeOf({ manifest }: SnapshotPart): number {
  return Date.parse(manifest.createdAt);
}

/** Only an unclean election lets a later leader have a lower high watermark. */
function hasRegressed(cuts: readonly PartitionCut[]): boolean {
  return cuts.some((earlier) =>
    cuts.some((later) =>
      earlier.leaderEpoch < later.leaderEpoch && earlier.endOffset > later.endOffset
    )
  );
}

function baseOffsetOf({ name }: SnapshotFile): number {
  return parseInt(name, 10);
}

/**
 * Restores the records that were deleted after the cut, as far as the files have them. Kafka
 * Streams deletes the records that it has consumed, but its restored offsets may precede them.
 */
function restoredStartOffset({ startOffset, files }: SnapshotPartition, cut: OffsetRange): number {
  if (files.length === 0 || baseOffsetOf(files[0]) >= cut.endOffset) return startOffset;
  return Math.min(startOffset, Math.max(cut.startOffset, baseOffsetOf(files[0])));
}

class SnapshotSet {
  /** The topics of each part, by topic ID. */
  private readonly topicsByPart: ReadonlyMap<SnapshotPart, ReadonlyMap<string, SnapshotTopic>>;
  private readonly segments = new Map<SnapshotPartition, readonly VerifiedSegment[]>();
  private readonly dropped: DroppedOffsets[] = [];
  /** The partitions in which compaction may have removed records in favor of dropped ones. */
  private readonly compactedPartitions: string[] = [];
  /** The partitions whose committed records were truncated between the parts. */
  private readonly divergedPartitions: string[] = [];
  private readonly missingPartitions: string[] = [];
  /** The partitions whose oldest records were deleted between the cut and the pinning. */
  private readonly shortenedPartitions: string[] = [];
  private readonly parts: readonly SnapshotPart[];

  constructor(
    private readonly files: FileSystem,
    parts: readonly SnapshotPart[],
    private readonly topicNames: readonly string[] | null,
  ) {
    // The nodes' clocks only choose the source of the configs. They do not affect the cut.
    this.parts = parts.toSorted((a, b) => timeOf(a) - timeOf(b));
    this.topicsByPart = new Map(this.parts.map((part) => [
      part,
      new Map(part.manifest.topics.map((topic) => [topic.id, topic])),
    ]));
  }

  combine(): CombinedSnapshot {
    const { parts, parts: [first], missingPartitions, segments } = this;
    const topics = first.manifest.topics.flatMap((topic) => this.combineTopic(topic) ?? []);
    if (missingPartitions.length > 0) {
      const nodeIds = [...new Set(parts.map(({ manifest }) => manifest.nodeId))];
      throw new SnapshotError(
        `the snapshot lacks ${pluralize(missingPartitions.length, "partition")}: ` +
          `${listNames(missingPartitions)}. It has only the parts with broker ID ` +
          `${nodeIds.join(", ")}; add the other brokers' parts, or restore complete topics ` +
          "with --topics",
      );
    }
    return {
      directory: first.directory,
      manifest: this.manifestWith(topics),
      problems: [],
      producerIdMax: Math.max(...parts.map(({ producerIdMax }) => producerIdMax)),
      segments,
      dropped: this.dropped,
      losses: [...this.losses(), ...remoteLosses(topics)],
      warnings: [
        ...this.dropWarnings(),
        ...this.deletionWarnings(),
        ...this.omissionWarnings(topics),
      ],
    };
  }

  private manifestWith(topics: readonly SnapshotTopic[]): SnapshotManifest {
    const manifests = this.parts.map(({ manifest }) => manifest);
    const [{ settings, ...first }] = manifests;
    const schemaIds = manifests.flatMap((each) => each.settings?.highestSchemaId ?? []);
    const highestSchemaId = schemaIds.length > 0 ? Math.max(...schemaIds) : undefined;
    return {
      ...first,
      topics,
      nextProducerId: Math.max(...manifests.map(({ nextProducerId }) => nextProducerId)),
      settings: settings && { ...settings, highestSchemaId },
    };
  }

  /** Returns null unless every part lists the topic. */
  private combineTopic(topic: SnapshotTopic): SnapshotTopic | null {
    const listed = this.parts.flatMap((part) => this.topicsByPart.get(part)!.get(topic.id) ?? []);
    if (listed.length < this.parts.length) return null;
    const { clusterOffsets: _offsets, ...combined } = topic;
    // An unselected topic is listed only so that the restore can report its omission.
    if (this.topicNames?.includes(topic.name) === false) return { ...combined, partitions: [] };
    const cuts = listed.map(({ clusterOffsets }) => clusterOffsets!);
    const replicas = Map.groupBy(
      this.parts.flatMap((part, i) =>
        listed[i].partitions.map((partition) => ({ part, partition }))
      ),
      ({ partition }) => partition.partition,
    );
    const partitions: SnapshotPartition[] = [];
    const partitionCount = Math.min(...cuts.map(({ length }) => length));
    for (let index = 0; index < partitionCount; index++) {
      const found = replicas.get(index);
      if (found === undefined) this.missingPartitions.push(`${topic.name}-${index}`);
      else partitions.push(this.combinePartition(topic, found, cuts.map((each) => each[index])));
    }
    return { ...combined, partitions };
  }

  private combinePartition(
    topic: SnapshotTopic,
    replicas: readonly Replica[],
    cuts: readonly PartitionCut[],
  ): SnapshotPartition {
    const lowest = (field: keyof PartitionCut): number =>
      Math.min(...cuts.map((each) => each[field]));
    const cut: PartitionCut = {
      leaderEpoch: lowest("leaderEpoch"),
      startOffset: lowest("startOffset"),
      stableOffset: lowest("stableOffset"),
      endOffset: lowest("endOffset"),
    };
    // Retention and compaction have had the least time to change the earliest replica.
    const sorted = replicas.toSorted(({ partition: a }, { partition: b }) =>
      a.endOffset - b.endOffset || a.startOffset - b.startOffset
    );
    // During an upgrade, only some brokers' parts have the remote records.
    const complete = sorted.filter(({ partition }) => partition.remoteStartOffset === undefined);
    const candidates = complete.length > 0 ? complete : sorted;
    // A record above the stable offset may be dropped, or belong to a transaction that is aborted.
    const unaffected = candidates.find(({ partition }) =>
      partition.compactedOffsetMax! <= cut.stableOffset
    );
    const replica = unaffected ?? candidates[0];
    const { partition, hasGaps, lastEpoch } = this.truncate(topic.name, replica, cut);
    const name = `${topic.name}-${partition.partition}`;
    const { startOffset, remoteStartOffset = startOffset } = partition;
    if (cut.startOffset < Math.min(remoteStartOffset, cut.endOffset)) {
      this.shortenedPartitions.push(name);
    }
    if (unaffected === undefined && hasGaps && mayBeCompacted(topic)) {
      this.compactedPartitions.push(name);
    }
    // A later leader writes below an earlier leader's high watermark only after an unclean election.
    const isRewritten = lastEpoch > cut.leaderEpoch &&
      cuts.some(({ leaderEpoch }) => leaderEpoch >= lastEpoch);
    if (isRewritten || hasRegressed(cuts)) this.divergedPartitions.push(name);
    const fromOffset = partition.endOffset;
    const toOffset = sorted.at(-1)!.partition.endOffset;
    if (fromOffset < toOffset) {
      this.dropped.push({
        topic: topic.name,
        partition: partition.partition,
        fromOffset,
        toOffset,
      });
    }
    return partition;
  }

  /** Lists the prefixes of the files that lie below the cut. The files themselves are not changed. */
  private truncate(
    topicName: string,
    { part, partition }: Replica,
    cut: OffsetRange,
  ): { partition: SnapshotPartition; hasGaps: boolean; lastEpoch: number } {
    const directory = joinPath(part.directory, `${topicName}-${partition.partition}`);
    const startOffset = restoredStartOffset(partition, cut);
    const endOffset = Math.max(startOffset, cut.endOffset);
    const kept = partition.files.filter((file) =>
      startOffset < endOffset && baseOffsetOf(file) < endOffset
    );
    const segments = part.segments.get(partition)!.slice(
      0,
      kept.filter(({ name }) => name.endsWith(LOG_SUFFIX)).length,
    );
    let lastEpoch = -1;
    const files = kept.map((file): SnapshotFile => {
      if (baseOffsetOf(file) < baseOffsetOf(kept.at(-1)!)) return file;
      const path = joinPath(directory, file.name);
      if (!file.name.endsWith(LOG_SUFFIX)) {
        const aborted = readTransactionIndex(this.files, path)
          .filter(({ lastOffset }) => lastOffset < endOffset);
        return { ...file, length: transactionIndexBytes(aborted).length };
      }
      const { length, leaderEpoch, ...counts } = this.measurePrefix(path, endOffset);
      lastEpoch = leaderEpoch;
      const last = segments.pop()!;
      segments.push({ ...last, ...counts, bytes: length });
      return { ...file, length };
    });
    const records = sumOf(segments, (segment) => segment.records);
    const markers = sumOf(segments, (segment) => segment.markers);
    const truncated = { ...partition, directory, startOffset, endOffset, records, files };
    this.segments.set(truncated, segments);
    const hasGaps = kept.length > 0 && records + markers < endOffset - baseOffsetOf(kept[0]);
    return { partition: truncated, hasGaps, lastEpoch };
  }

  /** `leaderEpoch` is that of the last batch, or -1. */
  private measurePrefix(
    path: string,
    endOffset: number,
  ): { length: number; records: number; markers: number; leaderEpoch: number } {
    const prefix = { length: 0, records: 0, markers: 0, leaderEpoch: -1 };
    for (const { batch, position } of batchesInFile(this.files, path)) {
      if (batch.lastOffset >= endOffset) break;
      prefix.length = position + batch.size;
      prefix.leaderEpoch = batch.leaderEpoch;
      if (batch.isControl) prefix.markers += batch.recordCount;
      else prefix.records += batch.recordCount;
    }
    return prefix;
  }

  private *losses(): Iterable<string> {
    const { parts, compactedPartitions, divergedPartitions } = this;
    for (const [i, later] of parts.slice(1).entries()) {
      const gapMs = timeOf(later) - timeOf(parts[i]);
      if (gapMs <= PART_GAP_MS_MAX) continue;
      yield `${describePart(parts[i])} is ${Math.round(gapMs / HOUR_MS)} hours older than ` +
        `${later.directory}, and the snapshot ends at its earliest part`;
    }
    if (divergedPartitions.length > 0) {
      yield `${listNames(divergedPartitions)} lost committed records between the parts, as in an ` +
        "unclean leader election, so transactions may be incomplete";
    }
    if (compactedPartitions.length > 0) {
      yield `${listNames(compactedPartitions)} may lack keys, because compaction may have ` +
        "replaced their records with ones that are newer than the earliest part";
    }
  }

  private dropWarnings(): string[] {
    const { dropped } = this;
    if (dropped.length === 0) return [];
    const offsets = dropped.reduce((sum, each) => sum + each.toOffset - each.fromOffset, 0);
    return [
      `The snapshot ends at its earliest part, and omits ${pluralize(offsets, "later offset")} ` +
      `in ${pluralize(dropped.length, "partition")}; --json lists them.`,
    ];
  }

  private deletionWarnings(): string[] {
    if (this.shortenedPartitions.length === 0) return [];
    return [
      `The snapshot omits the oldest records of ${listNames(this.shortenedPartitions)}, which ` +
      "were deleted while its parts were created.",
    ];
  }

  private omissionWarnings(topics: readonly SnapshotTopic[]): string[] {
    const partitionCounts = new Map(topics.map(({ id, partitions }) => [id, partitions.length]));
    const omitted = new Set<string>();
    for (const topic of this.parts.flatMap(({ manifest }) => manifest.topics)) {
      if (this.topicNames?.includes(topic.name) === false) continue;
      const count = partitionCounts.get(topic.id);
      if (count === undefined) {
        omitted.add(`topic ${topic.name} (ID ${topic.id})`);
        continue;
      }
      for (let index = count; index < topic.clusterOffsets!.length; index++) {
        omitted.add(`partition ${topic.name}-${index}`);
      }
    }
    return Array.from(
      omitted,
      (name) => `The snapshot omits ${name}, which was created or deleted between its parts.`,
    );
  }
}
