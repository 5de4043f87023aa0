/**
 * The headers that Kafka Connect, Kafka Streams, Spring, Spring Cloud Stream and share groups
 * (KIP-1191) add to a dead letter.
 */
import { DEAD_LETTER_HEADER_PREFIX, DeadLetterHeader } from "../protocol/dead_letter_headers.ts";
import type { Record } from "../protocol/records/read.ts";

/** The headers that name the topic a record came from, in lowercase. */
export const ORIGIN_HEADERS: readonly string[] = [
  "__connect.errors.topic",
  "__streams.errors.topic",
  DeadLetterHeader.TOPIC,
  "kafka_dlt-original-topic",
  "x-original-topic",
];

/** The headers that a share group adds. Any others belong to the record. */
export const SHARE_HEADERS: RegExp = new RegExp(
  `^${DEAD_LETTER_HEADER_PREFIX.replaceAll(".", "\\.")}`,
);

const CLIENT_HEADERS =
  /^(?:__connect\.errors\.|__streams\.errors\.|kafka_dlt-|x-original-|x-exception)/;

/** All headers that describe the failure. */
export const FAILURE_HEADERS: RegExp = new RegExp(
  `${SHARE_HEADERS.source}|${CLIENT_HEADERS.source}`,
  "i",
);

const ORIGIN_HEADER_LENGTHS = new Set(ORIGIN_HEADERS.map(({ length }) => length));
const NO_TOPICS: readonly string[] = [];
const decoder = new TextDecoder();

/** Whether a header holds an exception's text, which often quotes the record. */
export function isExceptionText(header: string): boolean {
  return FAILURE_HEADERS.test(header) && /(?:message|stacktrace)$/i.test(header);
}

/** The topics that a record came from according to its headers; several if it failed more than once. */
export function originTopics(headers: Record["headers"]): readonly string[] {
  let topics: string[] | null = null;
  for (const [name, value] of headers) {
    if (value === null || !ORIGIN_HEADER_LENGTHS.has(name.length)) continue;
    if (!ORIGIN_HEADERS.includes(decoder.decode(name).toLowerCase())) continue;
    (topics ??= []).push(decoder.decode(value));
  }
  return topics ?? NO_TOPICS;
}

/** Spring writes the partition as a big-endian integer, and the others as decimal text. */
const BINARY_PARTITION_HEADER = /^(?:kafka_dlt|x)-original-partition$/;

/** The partition that a record came from, or null unless its headers say that it came from `topic`. */
export function originPartition(headers: Record["headers"], topic: string): number | null {
  const lastValue = (name: string) =>
    headers.findLast(([bytes]) => decoder.decode(bytes).toLowerCase() === name)?.[1] ?? null;
  for (const topicHeader of ORIGIN_HEADERS) {
    const origin = lastValue(topicHeader);
    if (origin === null || decoder.decode(origin) !== topic) continue;
    const name = topicHeader.replace(/topic$/, "partition");
    const value = lastValue(name);
    if (value === null) continue;
    const text = decoder.decode(value);
    if (/^\d{1,9}$/.test(text)) return Number(text);
    if (value.length === 4 && BINARY_PARTITION_HEADER.test(name)) {
      return new DataView(value.buffer, value.byteOffset).getUint32(0);
    }
  }
  return null;
}

/** The record that a share group rejected, or failed to process within its delivery limit. */
export interface ShareOrigin {
  readonly group: string;
  readonly topic: string;
  /** Null unless Takhin wrote the dead letter. */
  readonly topicId: string | null;
  readonly partition: number;
  readonly offset: number;
}

/** Returns null unless the record has a complete and valid set of KIP-1191 headers. */
export function shareOrigin(headers: Record["headers"]): ShareOrigin | null {
  const values = new Map<string, string>();
  for (const [bytes, value] of headers) {
    const name = decoder.decode(bytes);
    if (value === null || !name.startsWith(DEAD_LETTER_HEADER_PREFIX)) continue;
    values.set(name, decoder.decode(value));
  }
  const { GROUP, TOPIC, PARTITION, OFFSET, TOPIC_ID } = DeadLetterHeader;
  const [group, topic, partition = "", offset = ""] = [GROUP, TOPIC, PARTITION, OFFSET]
    .map((name) => values.get(name));
  if (group === undefined || topic === undefined) return null;
  if (!/^\d{1,9}$/.test(partition) || !/^\d{1,15}$/.test(offset)) return null;
  const topicId = values.get(TOPIC_ID) ?? null;
  return { group, topic, topicId, partition: Number(partition), offset: Number(offset) };
}

const REPLAY_SUFFIX = ".takhin-replay";

/** The share group whose start offsets are the position of a group's dead-letter replay. */
export function replayGroupId(groupId: string): string {
  return groupId + REPLAY_SUFFIX;
}

export function isReplayGroupId(groupId: string): boolean {
  return groupId.endsWith(REPLAY_SUFFIX);
}

/** A replay failed with `cause` after it had started to write. The message lists the written records. */
export class PartialReplayError extends Error {
  override name = "PartialReplayError";
}
