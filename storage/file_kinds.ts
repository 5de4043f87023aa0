/**
 * Declares each kind of file in a data directory. The priorities on a full disk, the scavenger, the
 * manual's table and the damage matrix use this list.
 */
import {
  CLEAN_SHUTDOWN,
  CLEANER_CHECKPOINT,
  HIGH_WATERMARK_CHECKPOINT,
  LEADER_EPOCH_CHECKPOINT,
  LOG_START_CHECKPOINT,
  PARTITION_METADATA,
  RECOVERY_POINT_CHECKPOINT,
} from "./text_formats.ts";

export type FilePriority =
  /** Needed to start a node and to delete a topic, so it may use all space. */
  | "essential"
  /** Records, which must leave space for essential files. */
  | "records"
  /** Startup rebuilds the file if it is missing, so it can stay in memory. */
  | "rebuildable"
  /** The writer retries later, so no space is released for it. */
  | "optional";

/** The data directory or a subdirectory. The metadata log also has the files of a partition. */
export type FileLocation = "data" | "metadata" | "partition" | "cache";

export interface FileKind {
  readonly location: FileLocation;
  /**
   * Shell globs, each with its priority on a full disk. OFFSET represents 20 digits, and ID 16
   * hexadecimal digits.
   */
  readonly names: Readonly<Record<string, FilePriority>>;
  readonly description: string;
  readonly origin: "Kafka" | "Takhin";
  /** An earlier run has abandoned the file, so the scavenger may remove it before logs are opened. */
  readonly isLeftover?: true;
  /**
   * An operator may delete the file at any time. Its globs must have no placeholder, and must match
   * no other file in any directory.
   */
  readonly isDeletable?: true;
}

/** If several kinds match a name, the first one applies. */
const KINDS = {
  identity: {
    location: "data",
    names: { "meta.properties": "essential" },
    description: "Node ID, cluster ID and directory ID",
    origin: "Kafka",
  },
  bootstrap: {
    location: "data",
    names: { "bootstrap.checkpoint": "essential" },
    description: "The cluster's initial feature levels",
    origin: "Kafka",
  },
  backup: {
    location: "data",
    names: { "*.takhin-backup": "optional" },
    description: "Checksummed copies of `meta.properties` and `bootstrap.checkpoint`",
    origin: "Takhin",
  },
  replacedByBackup: {
    location: "data",
    names: { "*.damaged": "essential" },
    description: "A corrupt file that was replaced by that copy",
    origin: "Takhin",
    isDeletable: true,
  },
  metadataCheckpoint: {
    location: "data",
    names: { "metadata-replica-checkpoint": "essential" },
    description: "The fsynced end of the metadata log, and the node's vote",
    origin: "Takhin",
  },
  recoveryPoints: {
    location: "data",
    names: { [RECOVERY_POINT_CHECKPOINT]: "rebuildable" },
    description: "Each log's recovery point: the offset up to which it is fsynced",
    origin: "Kafka",
  },
  logStartOffsets: {
    location: "data",
    names: { [LOG_START_CHECKPOINT]: "essential" },
    description: "Each log's start offset",
    origin: "Kafka",
  },
  highWatermarks: {
    location: "data",
    names: { [HIGH_WATERMARK_CHECKPOINT]: "rebuildable" },
    description: "Each log's high watermark: the offset up to which it is committed",
    origin: "Kafka",
  },
  cleanedOffsets: {
    location: "data",
    names: { [CLEANER_CHECKPOINT]: "rebuildable" },
    description: "The offset up to which each log is compacted",
    origin: "Kafka",
  },
  checkpointCopy: {
    location: "data",
    names: { "*-checkpoint.copy": "rebuildable" },
    description: "Replaces a checkpoint that is corrupt, missing or outdated",
    origin: "Takhin",
  },
  cleanShutdown: {
    location: "data",
    names: { [CLEAN_SHUTDOWN]: "essential" },
    description: "Marks a graceful shutdown, after which no recovery is needed",
    origin: "Kafka",
  },
  lock: {
    location: "data",
    names: { ".lock": "essential" },
    description: "The running process's `fcntl` lock, which Kafka also respects",
    origin: "Kafka",
  },
  ballast: {
    location: "data",
    names: { ".ballast": "essential" },
    description: "Reserved space, which the node releases if the disk is full",
    origin: "Takhin",
  },
  scrubCursor: {
    location: "data",
    names: { "scrub-cursor": "rebuildable" },
    description: "Where a long pass of the scrubber resumes after a restart",
    origin: "Takhin",
  },
  storeDiverged: {
    location: "data",
    names: { "remote.diverged": "essential" },
    description: "Present while the object store has diverged from this cluster",
    origin: "Takhin",
  },
  storeClaim: {
    location: "data",
    names: { "remote.claim": "essential" },
    description: "The object store and addresses that this directory last used, to detect a clone",
    origin: "Takhin",
  },
  restoreMarker: {
    location: "data",
    names: { "restore.incomplete": "essential", "ID.incomplete": "essential" },
    description: "Present until a restore has finished",
    origin: "Takhin",
  },
  abandonedWrite: {
    location: "data",
    names: {
      "*-offset-checkpoint.tmp": "essential",
      "*-replica-checkpoint.tmp": "essential",
      "bootstrap.checkpoint.tmp": "essential",
      "*.ballast.tmp": "essential",
      "*.held.tmp": "essential",
    },
    description: "A file that is being written",
    origin: "Kafka",
    isLeftover: true,
  },
  /** The scavenger leaves these, because such a name can also be an operator's. */
  otherWrite: {
    location: "data",
    names: { "*.tmp": "essential" },
    description: "A file that is being written",
    origin: "Kafka",
  },

  metadataSegment: {
    location: "metadata",
    names: { "*.log": "essential" },
    description: "The metadata log, which also has a partition's indexes and other files",
    origin: "Kafka",
  },
  metadataSnapshot: {
    location: "metadata",
    names: { "*.checkpoint": "essential" },
    description: "Metadata snapshots",
    origin: "Kafka",
  },
  partialSnapshot: {
    location: "metadata",
    names: { "*.checkpoint.part": "records" },
    description: "A metadata snapshot that is being written",
    origin: "Kafka",
    isLeftover: true,
  },
  quorumState: {
    location: "metadata",
    names: { "quorum-state": "essential" },
    description: "The quorum's epoch and leader, and the node's vote",
    origin: "Kafka",
  },
  joinMarker: {
    location: "metadata",
    names: { "join-pending": "essential" },
    description: "Present until a new controller has become a voter",
    origin: "Takhin",
  },
  quarantined: {
    location: "metadata",
    names: { "damaged-*.kept": "optional" },
    description: "Corrupt files, from which a repair reads the intact records",
    origin: "Takhin",
  },

  segment: {
    location: "partition",
    names: { "*.log": "records" },
    description: "Log segments, which hold the records",
    origin: "Kafka",
  },
  index: {
    location: "partition",
    names: { "*.index": "rebuildable", "*.timeindex": "rebuildable" },
    description: "Offset and time indexes",
    origin: "Kafka",
  },
  transactionIndex: {
    location: "partition",
    names: { "*.txnindex": "essential" },
    description: "Aborted transactions",
    origin: "Kafka",
  },
  producerSnapshot: {
    location: "partition",
    names: { "*.snapshot": "rebuildable" },
    description: "Producer state",
    origin: "Kafka",
  },
  topicId: {
    location: "partition",
    names: { [PARTITION_METADATA]: "essential" },
    description: "Topic ID",
    origin: "Kafka",
  },
  leaderEpochs: {
    location: "partition",
    names: { [LEADER_EPOCH_CHECKPOINT]: "essential" },
    description: "Leader epoch history",
    origin: "Kafka",
  },
  inventory: {
    location: "partition",
    names: { "segments-*.takhin.deleted": "rebuildable", "*.takhin.deleted": "essential" },
    description: "The log's inventory, which reveals missing files. It is in use, despite its name",
    origin: "Takhin",
  },
  expectedEnd: {
    location: "partition",
    names: { "expected-end-offset": "essential" },
    description: "Present while a replica that lost records waits for a leader",
    origin: "Takhin",
  },
  evictedMarker: {
    location: "partition",
    names: { "remote.evicted": "essential" },
    description: "Present if some records exist only in the object store",
    origin: "Takhin",
  },
  unverifiedMarker: {
    location: "partition",
    names: { "remote.unverified": "essential" },
    description: "Present until the log has been compared with the object store",
    origin: "Takhin",
  },
  cleaned: {
    location: "partition",
    names: { "*.cleaned": "optional" },
    description: "A segment that compaction or a repair is writing",
    origin: "Kafka",
    isLeftover: true,
  },
  swap: {
    location: "partition",
    names: { "*.log.swap": "optional", "*.swap": "essential" },
    description: "A rewritten segment that is replacing the original ones",
    origin: "Kafka",
  },
  deleted: {
    location: "partition",
    names: { "*.log.deleted": "optional", "*.deleted": "essential" },
    description: "A deleted file that the node is about to remove",
    origin: "Kafka",
    isLeftover: true,
  },
  temporary: {
    location: "partition",
    names: {
      "*.log.tmp": "optional",
      "*.log.*.tmp": "optional",
      "*index.tmp": "optional",
      "damaged-*.tmp": "optional",
      "*.tmp": "essential",
    },
    description: "A file that is being written",
    origin: "Kafka",
    isLeftover: true,
  },
  repairMarker: {
    location: "partition",
    names: { "repair-removed-records": "essential", "damaged-records-removed": "optional" },
    description: "`log repair` has removed records that other replicas may still have",
    origin: "Takhin",
  },
  /** A padded offset starts with 0, unlike the number in the name of a quarantined file. */
  savedRange: {
    location: "partition",
    names: { "damaged-0*-*": "optional" },
    description: "Corrupt bytes that a repair has removed from a segment",
    origin: "Takhin",
    isDeletable: true,
  },
  savedFile: {
    location: "partition",
    names: {
      [`damaged-${PARTITION_METADATA}*`]: "optional",
      [`damaged-${LEADER_EPOCH_CHECKPOINT}*`]: "optional",
    },
    description: "A corrupt file that `log repair` has replaced",
    origin: "Takhin",
    isDeletable: true,
  },
  unknownSegment: {
    location: "partition",
    names: { "damaged-OFFSET": "optional" },
    description: "A segment that appeared while the node was running. Its records may be intact",
    origin: "Takhin",
  },

  cachedChunk: {
    location: "cache",
    names: { "OFFSET.log.ID.tmp*": "optional" },
    description: "Cached records from the object store",
    origin: "Takhin",
    isLeftover: true,
  },
  spooledUpload: {
    location: "cache",
    names: { "upload.ID.tmp*": "essential" },
    description: "An object that is being uploaded",
    origin: "Takhin",
    isLeftover: true,
  },
} as const satisfies Record<string, FileKind>;

export type FileKindName = keyof typeof KINDS;
export const FILE_KINDS: Readonly<Record<FileKindName, FileKind>> = KINDS;

/** Returns an expression that matches the names that any of the globs matches. */
export function globPattern(globs: readonly string[]): RegExp {
  const sources = globs.map((glob) =>
    `^${glob}$`.replaceAll(".", "\\.").replace(/^\^\*|\*\$$/g, "").replaceAll("*", ".*")
      .replace("OFFSET", "\\d{20}").replace("ID", "[\\da-f]{16}")
  );
  return new RegExp(sources.join("|"));
}

/** Built on first use, because a normal startup does not need it. */
let patterns: readonly (readonly [FileKind, RegExp])[] | undefined;

/** Returns the kind of a file, or undefined if no node writes such a file there. */
export function kindOf(location: FileLocation, name: string): FileKind | undefined {
  patterns ??= Object.values(FILE_KINDS)
    .map((kind) => [kind, globPattern(Object.keys(kind.names))] as const);
  const inherited = location === "metadata" ? "partition" : location;
  return patterns.find(([kind, pattern]) =>
    (kind.location === location || kind.location === inherited) && pattern.test(name)
  )?.[0];
}
