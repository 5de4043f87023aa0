/** Looks up the start and end offsets of many topics with batched requests. */
import type { TopicImage } from "../../../host.ts";
import { partitionsUnavailableError } from "../../../../client/availability.ts";
import type { Isolation, TopicPartition } from "../../../../client/consumer/fetch.ts";
import { EARLIEST, LATEST, listOffsetsOn } from "../../../../client/consumer/reader.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import type { Nodes } from "../nodes.ts";
import { lowerBound } from "../partial.ts";

/** Sized so that a request takes a few milliseconds to handle. */
const PARTITIONS_PER_REQUEST = 1_000;

/** Indexed by partition. An entry is null if its leader did not respond. */
export type Offsets = readonly (number | null)[];

/** The offset for a timestamp that is later than all records of an available partition. */
export const NO_RECORD = -1;

export interface TopicOffsets {
  readonly beginnings: Offsets;
  readonly ends: Offsets;
  /** Exactly these partitions have null in both `beginnings` and `ends`. */
  readonly unavailable: readonly number[];
}

/** For a topic that is newer than the offsets that were looked up. */
export function unknownOffsets({ partitions }: TopicImage): TopicOffsets {
  const nulls = partitions.map(() => null);
  return { beginnings: nulls, ends: nulls, unavailable: [...partitions.keys()] };
}

function toTopicOffsets(beginnings: Offsets, ends: Offsets): TopicOffsets {
  const isKnown = (partition: number) => beginnings[partition] !== null && ends[partition] !== null;
  const unavailable = [...ends.keys()].filter((partition) => !isKnown(partition));
  if (unavailable.length === 0) return { beginnings, ends, unavailable };
  const known = (offsets: Offsets) => offsets.map((offset, i) => isKnown(i) ? offset : null);
  return { beginnings: known(beginnings), ends: known(ends), unavailable };
}

/** Groups partitions by leader. */
function byLeader(topics: Iterable<TopicImage>): Map<number, TopicPartition[]> {
  const led = new Map<number, TopicPartition[]>();
  for (const { name: topic, partitions } of topics) {
    for (const [partition, { leader }] of partitions.entries()) {
      const group = led.get(leader);
      if (group === undefined) led.set(leader, [{ topic, partition }]);
      else group.push({ topic, partition });
    }
  }
  return led;
}

/**
 * Lists offsets for `LATEST`, `EARLIEST` or a timestamp. For a timestamp, returns the first offset
 * at or after it.
 */
export async function offsetsAt(
  nodes: Nodes,
  topics: readonly TopicImage[],
  timestamp: number,
  isolation?: Isolation,
): Promise<Map<string, Offsets>> {
  const found = new Map(
    topics.map(({ name, partitions }) => [name, new Array<number | null>(partitions.length)]),
  );
  for (const offsets of found.values()) offsets.fill(null);
  const responses = await nodes.query(
    byLeader(topics),
    PARTITIONS_PER_REQUEST,
    (node, chunk) =>
      nodes.withRetries(
        () => listOffsetsOn(nodes.client, node, chunk, timestamp, isolation),
        (results) => results.map(({ errorCode }) => errorCode),
      ),
  );
  for (const { topic, partition, errorCode, offset } of responses) {
    if (errorCode !== ErrorCode.NONE) continue;
    if (offset >= 0) found.get(topic)![partition] = offset;
    else if (timestamp >= 0) found.get(topic)![partition] = NO_RECORD;
  }
  return found;
}

export async function topicOffsets(
  nodes: Nodes,
  topics: readonly TopicImage[],
  isolation?: Isolation,
): Promise<Map<string, TopicOffsets>> {
  const [beginnings, ends] = await Promise.all(
    [EARLIEST, LATEST].map((timestamp) => offsetsAt(nodes, topics, timestamp, isolation)),
  );
  return new Map(
    topics.map(({ name }) => [
      name,
      toTopicOffsets(beginnings.get(name)!, ends.get(name)!),
    ]),
  );
}

/** Throws LEADER_NOT_AVAILABLE if one of `partitions` is unavailable. */
export function requireAvailable(
  topic: string,
  { ends }: TopicOffsets,
  partitions: readonly number[],
): void {
  const unavailable = partitions.filter((partition) => ends[partition] === null);
  if (unavailable.length > 0) throw partitionsUnavailableError(topic, unavailable);
}

/** The number of offsets in the topic, as a `lowerBound`. */
export function countRecords({ beginnings, ends, unavailable }: TopicOffsets): number | null {
  const known = ends.reduce<number>(
    (sum, end, i) => end === null ? sum : sum + Math.max(0, end - beginnings[i]!),
    0,
  );
  return lowerBound(known, unavailable.length === 0);
}

/** The sum of the end offsets, or null: a partial sum would look like a burst when a partition returns. */
export function sumEndOffsets({ ends, unavailable }: TopicOffsets): number | null {
  return unavailable.length > 0 ? null : ends.reduce<number>((sum, end) => sum + end!, 0);
}

/** Like `sumEndOffsets` for many topics, by topic ID. Omits topics with an unavailable partition. */
export async function endOffsetSums(
  nodes: Nodes,
  topics: readonly TopicImage[],
): Promise<Map<string, number>> {
  const found = await offsetsAt(nodes, topics, LATEST);
  const sums = new Map<string, number>();
  for (const { name, id } of topics) {
    const ends = found.get(name)!;
    if (!ends.includes(null)) sums.set(id, ends.reduce<number>((sum, end) => sum + end!, 0));
  }
  return sums;
}
