/** Topic names, partition identifiers and partition directory names. */
import type { Random } from "../lib/random.ts";
import { randomUuidBytes } from "../lib/uuid.ts";
import { TOPIC_NAME_LENGTH_MAX, topicNameProblem } from "../protocol/topic_name.ts";

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Returns the name of a partition's directory: `TOPIC-N`. */
export function partitionDirectoryName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

/** Parses a `TOPIC-N` directory name, or returns null if the name has another form. */
export function parsePartitionDirectoryName(name: string): TopicPartition | null {
  const match = /^(.+)-(\d+)$/.exec(name);
  return match === null ? null : { topic: match[1], partition: Number(match[2]) };
}

/** The file name limit of common file systems. */
const FILE_NAME_LENGTH_MAX = 255;

/** The suffix of a directory that is pending deletion, or set aside for an operator to inspect. */
export type DeleteOrStraySuffix = "delete" | "stray";

const FUTURE_NAME = /^(.+-\d+)\.[0-9a-f]{32}-future$/;

/** Returns `TOPIC-N.UUID-SUFFIX`, with the topic shortened to fit the file name limit. */
export function uniqueDirectoryName(
  name: string,
  suffix: DeleteOrStraySuffix,
  random: Random,
): string {
  const dash = name.lastIndexOf("-");
  const end = `${name.slice(dash)}.${randomUuidBytes(random).toHex()}-${suffix}`;
  return name.slice(0, Math.min(dash, FILE_NAME_LENGTH_MAX - end.length)) + end;
}

/** Whether a broker renamed the directory for deletion. An operator's `orders-0.do-not-delete` has no UUID. */
export function isDeletedDirectoryName(name: string): boolean {
  return /^\S+-\d+\.[0-9a-f]{32}-delete$/.test(name);
}

/**
 * Returns `TOPIC-N.UUID-future`, the directory name of a log that is moving to another log
 * directory (KIP-113). The topic is never shortened, because the name would become ambiguous.
 */
export function futureDirectoryName(partition: TopicPartition, random: Random): string {
  return `${partitionDirectoryName(partition)}.${randomUuidBytes(random).toHex()}-future`;
}

const FUTURE_SUFFIX_LENGTH = ".".length + 32 + "-future".length;

/** Whether the directory name of a partition's future log fits the file name limit. */
export function canHaveFuture(partition: TopicPartition): boolean {
  return partitionDirectoryName(partition).length + FUTURE_SUFFIX_LENGTH <= FILE_NAME_LENGTH_MAX;
}

/** Parses the directory name of a future log, or returns null if the name has another form. */
export function parseFutureDirectoryName(name: string): TopicPartition | null {
  const partition = FUTURE_NAME.exec(name)?.[1];
  return partition === undefined ? null : parsePartitionDirectoryName(partition);
}

export { TOPIC_NAME_LENGTH_MAX, topicNameProblem };

/**
 * Returns a valid name unchanged, and shortens one that is too long for a topic. A request names a
 * topic once for up to 200,000 partitions, so a key or message per partition must not copy 32 KB.
 */
export function boundedTopicName(name: string): string {
  if (name.length <= TOPIC_NAME_LENGTH_MAX) return name;
  return `${name.slice(0, 200)}... (${name.length} characters) ...${name.slice(-49)}`;
}

/** Coordinator topics, which clients may not write to (`Topic.isInternal`). */
export { isCoordinatorTopic as isInternalTopic } from "../config/internal_topics.ts";

/** The topic of the metadata log. It is not in the metadata image, and clients cannot access it. */
export const CLUSTER_METADATA_TOPIC = "__cluster_metadata";
