/** Reads and counts the dead letters of a queue that have not been replayed. */
import { KafkaError } from "../../protocol/errors.ts";
import type { Record } from "../../protocol/records/read.ts";
import { findDeadLetterTopic } from "../admin/dead_letter_topic.ts";
import { nullOn } from "../admin/requests.ts";
import type { ClusterClient } from "../cluster.ts";
import { decodeRecords } from "../consumer/reader.ts";
import { BULK_WAIT_MS_MAX, fetchFromEitherTier } from "../consumer/remote_fetch.ts";
import { shareOrigin } from "../dead_letters.ts";
import type { QueueName } from "../share/job_counts.ts";
import { remainingRange } from "./group_replay.ts";

/** The size of one page, before and after decompression. Its last batch may exceed it. */
const PAGE_BYTES = 1024 * 1024;

/** Offsets in a partition of the dead-letter topic. `until` is excluded. */
export interface LetterRange {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly from: number;
  readonly until: number;
}

/** Returns no ranges if the dead-letter topic does not exist. */
export async function unreplayedRanges(
  client: ClusterClient,
  groupId: string,
): Promise<LetterRange[]> {
  const topic = await findDeadLetterTopic(client, groupId);
  if (topic === null) return [];
  const metadata = await client.topic(topic).catch(nullOn("UNKNOWN_TOPIC_OR_PARTITION"));
  if (metadata === null) return [];
  const { topicId } = metadata;
  const { from, until } = await remainingRange({ client, groupId, request: {} }, topic);
  return Array.from(
    from,
    ([partition, from]) => ({ topic, topicId, partition, from, until: until.get(partition)! }),
  );
}

/** Several queues may share a dead-letter topic. */
export function isLetterOf({ group, topic }: QueueName, { headers }: Record): boolean {
  const origin = shareOrigin(headers);
  return origin?.group === group && origin.topic === topic;
}

export async function readPage(
  cluster: ClusterClient,
  queue: QueueName,
  { topic, partition, until }: LetterRange,
  offset: number,
): Promise<{ letters: Record[]; nextOffset: number }> {
  const fetched = await fetchFromEitherTier(cluster, { topic, partition, offset }, {
    maxWaitMs: 0,
    bytesMax: PAGE_BYTES,
    isolation: "committed",
    remoteWaitMs: BULK_WAIT_MS_MAX,
  });
  const { records, nextOffset } = await decodeRecords(fetched, offset, { bytes: PAGE_BYTES });
  if (nextOffset === offset) {
    throw new KafkaError(
      "OFFSET_NOT_AVAILABLE",
      `Offset ${offset} of ${topic}-${partition} is not readable yet. Try again`,
    );
  }
  const letters = records.filter((each) => each.offset < until && isLetterOf(queue, each));
  return { letters, nextOffset: Math.min(nextOffset, until) };
}

/** Counting reads the letters, so it resumes where the previous count stopped or timed out. */
export class DeadLetterCounter {
  /** By partition. */
  readonly #counted = new Map<number, LetterRange & { readonly count: number }>();

  constructor(private readonly queue: QueueName) {}

  async count(cluster: ClusterClient): Promise<number> {
    let total = 0;
    for (const range of await unreplayedRanges(cluster, this.queue.group)) {
      const earlier = this.#counted.get(range.partition);
      const isPrefix = earlier?.topicId === range.topicId && earlier.from === range.from &&
        earlier.until <= range.until;
      let counted = isPrefix ? earlier : { ...range, until: range.from, count: 0 };
      while (counted.until < range.until) {
        const { letters, nextOffset } = await readPage(cluster, this.queue, range, counted.until);
        counted = { ...range, until: nextOffset, count: counted.count + letters.length };
        this.#counted.set(range.partition, counted);
      }
      total += counted.count;
    }
    return total;
  }
}
