/** The topics, what happens to each, and the outcomes. Each case is named after its topic. */
import { dirname } from "node:path";
import { deleteTopics } from "../../../client/admin/topics.ts";
import { addTopic } from "../../support/topics.ts";
import { matching, move, remove, segmentFiles, setModificationTimes } from "./files.ts";
import { emptyModel, type TopicWriter } from "./model.ts";
import type { Difference, Expectation } from "./rule.ts";

export interface Kind {
  readonly configs?: Readonly<Record<string, string>>;
  readonly isTransactional?: true;
  readonly fill: (writer: TopicWriter) => Promise<void>;
}

/** Compaction would merge the segments. */
const UNCLEANED = { "min.compaction.lag.ms": String(Number.MAX_SAFE_INTEGER) };

/** Six segments, of which the last has room for more. */
const PLAIN: Kind = { fill: (writer) => writer.produce(16) };
const COMPACTED: Kind = { ...PLAIN, configs: { "cleanup.policy": "compact", ...UNCLEANED } };
const EXPIRING: Kind = { ...PLAIN, configs: { "cleanup.policy": "compact,delete", ...UNCLEANED } };

/** The cleaner has checkpointed it. */
export const CLEANED: Kind = {
  ...PLAIN,
  configs: { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0" },
};

/** The second segment ends within an aborted transaction. */
const TRANSACTIONAL: Kind = {
  isTransactional: true,
  fill: async (writer) => {
    for (let i = 0; i < 9; i++) await writer.transact(i % 3 === 1 ? "commit" : "abort");
  },
};

/**
 * The log start offset is within a segment, so only a checkpoint has it. No deleted marker is left
 * in that segment, because its timestamp would make Kafka's lookups return no offset.
 */
const TRIMMED: Kind = {
  isTransactional: true,
  fill: async (writer) => {
    await TRANSACTIONAL.fill(writer);
    await writer.deleteRecords(13);
  },
};

export interface Place {
  /** The partition's directory. */
  readonly directory: string;
  readonly otherLogDir: string;
  /** A directory for this topic, outside the log directories. */
  readonly aside: string;
}

export interface Case extends Expectation {
  readonly kind: Kind;
  /** Runs while the broker is stopped. */
  readonly act?: (place: Place) => Promise<void>;
  /** Runs on the broker, after the backup was taken. */
  readonly later?: (writer: TopicWriter) => Promise<unknown>;
  /** Whether records from after the backup remain when it is copied over them. */
  readonly keepsLater?: true;
  /** Whether a later run needs the records, so that retention is not lowered. */
  readonly isRetained?: true;
}

export type Cases = Readonly<Record<string, Case>>;

const STOPS_AT_GAP: Difference = {
  deviations: ["fetch fails", "timestamp lookup fails"],
  reason: "only the operator accepts a gap after intact records (ADR 6)",
};

const STOPS_AT_START: Difference = {
  deviations: ["fetch fails", "timestamp lookup fails"],
  reason: "the rest of a compacted log would look like a complete table (ADR 6)",
};

const OLD_SEGMENTS = Object.entries({
  "plain": PLAIN,
  "transactional": TRANSACTIONAL,
  "compact": COMPACTED,
  "compact-delete": EXPIRING,
}).flatMap(([name, kind]) =>
  Object.entries({ segments: "", logs: "log" }).map(([files, suffix]): [string, Case] => [
    `old-${files}-${name}`,
    {
      kind,
      act: ({ directory, aside }) => move(segmentFiles(directory, 0, 2, suffix), aside),
      kafka: "skips records",
      difference: kind === COMPACTED ? STOPS_AT_START : undefined,
    },
  ])
);

const removing = (pattern: RegExp) => ({ directory }: Place) =>
  remove(matching(directory, pattern));

const removingSegments = (from: number, to?: number) => ({ directory }: Place) =>
  remove(segmentFiles(directory, from, to));

const moving = ({ directory, otherLogDir }: Place) => move([directory], otherLogDir);

export const PARTITION_FILES: Cases = {
  "untouched": { kind: TRIMMED },
  ...Object.fromEntries(OLD_SEGMENTS),
  ...Object.fromEntries(
    OLD_SEGMENTS.map((
      [name, each],
    ): [string, Case] => [`${name}-returned`, { ...each, isRetained: true }]),
  ),
  "middle-segment": {
    kind: PLAIN,
    act: removingSegments(2, 3),
    kafka: "skips records",
    difference: STOPS_AT_GAP,
  },
  "middle-segment-with-abort-marker": {
    kind: TRANSACTIONAL,
    act: removingSegments(2, 3),
    kafka: "returns wrong results",
    difference: {
      deviations: ["fetch fails", "serves fewer records"],
      reason: "read_committed also fails before the gap, where Kafka serves aborted records",
    },
  },
  "active-segment": {
    kind: PLAIN,
    act: removingSegments(-1),
    kafka: "reuses offsets",
    difference: { ...STOPS_AT_GAP, deviations: ["fetch fails"] },
  },
  "all-segments": { kind: PLAIN, act: removingSegments(0), kafka: "reuses offsets" },
  "partition-directory": {
    kind: PLAIN,
    act: ({ directory }) => remove([directory]),
    kafka: "reuses offsets",
  },
  "offset-and-time-indexes": { kind: TRANSACTIONAL, act: removing(/\.(time)?index$/) },
  "time-indexes": { kind: PLAIN, act: removing(/\.timeindex$/), kafka: "stops retention" },
  "all-indexes": { kind: TRANSACTIONAL, act: removing(/index$/) },
  "transaction-indexes": {
    kind: TRANSACTIONAL,
    act: removing(/\.txnindex$/),
    kafka: "returns wrong results",
  },
  "snapshots-and-epochs": {
    kind: TRANSACTIONAL,
    act: removing(/\.snapshot$|^leader-epoch-checkpoint$/),
  },
  "moved": { kind: TRANSACTIONAL, act: moving },
  "moved-after-delete-records": { kind: TRIMMED, act: moving, kafka: "returns wrong results" },
  "modified-now": {
    kind: PLAIN,
    act: ({ directory }) => setModificationTimes(directory, new Date()),
  },
  "modified-in-1970": {
    kind: PLAIN,
    act: ({ directory }) => setModificationTimes(directory, new Date(0)),
  },
};

/** Continues from `PARTITION_FILES`. */
export const MOVED_BACK: Cases = Object.fromEntries(
  OLD_SEGMENTS.map(([name, { kind }]): [string, Case] => [
    `${name}-returned`,
    { kind, act: ({ directory, aside }) => move(matching(aside, /./), directory) },
  ]),
);

const removingCheckpoint = (prefix: string) => ({ directory }: Place) =>
  remove(matching(dirname(directory), new RegExp(`^${prefix}-offset-checkpoint$`)));

/** Each of these topics is in a different log directory. */
export const CHECKPOINTS: Cases = {
  "recovery-point-checkpoint": { kind: TRIMMED, act: removingCheckpoint("recovery-point") },
  "replication-checkpoint": { kind: TRIMMED, act: removingCheckpoint("replication") },
  "cleaner-checkpoint": { kind: CLEANED, act: removingCheckpoint("cleaner") },
  "log-start-checkpoint": {
    kind: TRIMMED,
    act: removingCheckpoint("log-start"),
    kafka: "returns wrong results",
  },
  "all-checkpoints": {
    kind: TRIMMED,
    act: removingCheckpoint(".*"),
    kafka: "returns wrong results",
  },
};

/** What happens between a backup and its copy over the data directory. */
export const AFTER_BACKUP: Cases = {
  "no-change": { kind: TRIMMED },
  "more-writes": { kind: PLAIN, later: (writer) => writer.produce(1) },
  // The backup has no transaction index to overwrite the newer one.
  "aborted-transaction": {
    kind: {
      isTransactional: true,
      fill: (writer) => writer.transact("commit"),
      configs: { "internal.segment.bytes": "1000000" },
    },
    later: (writer) => writer.transact("abort"),
    kafka: "returns wrong results",
  },
  "delete-records": { kind: PLAIN, later: (writer) => writer.deleteRecords(20) },
  "deleted-topic": { kind: PLAIN, later: ({ client, topic }) => deleteTopics(client, [topic]) },
  "recreated-topic": {
    kind: PLAIN,
    later: async (writer) => {
      await deleteTopics(writer.client, [writer.topic]);
      await addTopic(writer.client, writer.topic);
      Object.assign(writer.model, emptyModel());
      await writer.produce(1);
    },
  },
  "first-writes": { kind: { fill: () => Promise.resolve() }, later: (writer) => writer.produce(1) },
  "rolled-segment": {
    kind: PLAIN,
    later: (writer) => writer.produce(6),
    keepsLater: true,
    kafka: "skips records",
    difference: STOPS_AT_GAP,
  },
};

/** The same topics, if nothing remains of their later state. */
export const BACKED_UP: Cases = Object.fromEntries(
  Object.entries(AFTER_BACKUP).map(([name, { kind }]) => [name, { kind }]),
);
