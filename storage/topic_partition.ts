/** Naming of partitions, in memory and on disk. */
import type { Random } from "../lib/random.ts";
import { randomUuidBytes } from "../lib/uuid.ts";

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** The folder of a partition's log: `TOPIC-N`. */
export function partitionDirectoryName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

/** The partition that a folder holds, or null where the name is not of that form. */
export function parsePartitionDirectoryName(name: string): TopicPartition | null {
  const match = /^(.+)-(\d+)$/.exec(name);
  return match === null ? null : { topic: match[1], partition: Number(match[2]) };
}

/** What file systems take as a name. */
const FILE_NAME_LENGTH_MAX = 255;

/** What the folder of a log that waits to be removed, or to be looked at by somebody, is called. */
export type AsideSuffix = "delete" | "stray";

const FUTURE_NAME = /^(.+-\d+)\.[0-9a-f]{32}-future$/;

/** `TOPIC-N.UUID-SUFFIX`, the topic cut so that the whole stays a valid file name. */
export function asideDirectoryName(name: string, suffix: AsideSuffix, random: Random): string {
  const dash = name.lastIndexOf("-");
  const end = `${name.slice(dash)}.${randomUuidBytes(random).toHex()}-${suffix}`;
  return name.slice(0, Math.min(dash, FILE_NAME_LENGTH_MAX - end.length)) + end;
}

/**
 * `TOPIC-N.UUID-future`: the folder of a log that is on its way to another directory (KIP-113). A
 * name that was cut could not be told from another topic's.
 */
export function futureDirectoryName(partition: TopicPartition, random: Random): string {
  return `${partitionDirectoryName(partition)}.${randomUuidBytes(random).toHex()}-future`;
}

const FUTURE_ENDING_LENGTH = ".".length + 32 + "-future".length;

/** Whether the folder of a partition's future log has a name that file systems take. */
export function canHaveFuture(partition: TopicPartition): boolean {
  return partitionDirectoryName(partition).length + FUTURE_ENDING_LENGTH <= FILE_NAME_LENGTH_MAX;
}

/** The partition of which a folder holds the future log, or null where it is no such folder. */
export function parseFutureDirectoryName(name: string): TopicPartition | null {
  const partition = FUTURE_NAME.exec(name)?.[1];
  return partition === undefined ? null : parsePartitionDirectoryName(partition);
}

/** The longest topic name (`Topic.MAX_NAME_LENGTH`). */
export const TOPIC_NAME_LENGTH_MAX = 249;

/** Why a topic may not have this name, or null where it may. */
export function topicNameProblem(name: string): string | null {
  if (name === "") return "the empty string is not allowed";
  if (name === "." || name === "..") return "'.' or '..' is not allowed";
  if (name.length > TOPIC_NAME_LENGTH_MAX) {
    return `the length of '${name}' is longer than the max allowed length ${TOPIC_NAME_LENGTH_MAX}`;
  }
  if (!/^[a-zA-Z0-9._-]+$/.test(name)) {
    return `'${name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'`;
  }
  return null;
}

/**
 * Returns a valid name unchanged, and shortens one that is too long for a topic. A request names a topic once
 * for up to 200,000 partitions, so a key or message per partition must not copy 32 KB.
 */
export function boundedTopicName(name: string): string {
  if (name.length <= TOPIC_NAME_LENGTH_MAX) return name;
  return `${name.slice(0, 200)}... (${name.length} characters) ...${name.slice(-49)}`;
}

/** Topics that coordinators keep; clients may not write to them (`Topic.isInternal`). */
export { isCoordinatorTopic as isInternalTopic } from "../config/internal_topics.ts";

/** The topic of the metadata log; it is in no image and no client may touch it. */
export const CLUSTER_METADATA_TOPIC = "__cluster_metadata";
