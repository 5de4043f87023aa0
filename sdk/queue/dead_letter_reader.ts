/** Reads and counts the dead letters of a queue that have not been replayed. */
import { findDeadLetterTopic } from "../../client/admin/dead_letter_topic.ts";
import { nullOn } from "../../client/admin/requests.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { decodeRecords } from "../../client/consumer/reader.ts";
import { BULK_WAIT_MS_MAX, fetchFromEitherTier } from "../../client/consumer/remote_fetch.ts";
import { SHARE_HEADERS, shareOrigin } from "../../client/dead_letters.ts";
import { remainingRange } from "../../client/replay/group_replay.ts";
import { DeadLetterHeader } from "../../protocol/dead_letter_headers.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { Record } from "../../protocol/records/read.ts";
import type { Codec, DeadLetter } from "./api.d.ts";
import { positionOf, textOf, withStoredId } from "./jobs.ts";
import type { QueueName } from "./policy.ts";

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

/** Omits the dead letters of other queues, which may share the topic. */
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
  const letters = records.filter(({ offset, headers }) => {
    const origin = shareOrigin(headers);
    return offset < until && origin?.group === queue.group && origin.topic === queue.topic;
  });
  return { letters, nextOffset: Math.min(nextOffset, until) };
}

/** Invalid data is a common cause of dead letters, so it must not end the listing. */
function decodeData<T>(
  value: Uint8Array | null,
  codec: Codec<T>,
): Pick<DeadLetter<T>, "data" | "dataError"> {
  if (value === null) return { data: undefined, dataError: "The dead letter has no value" };
  try {
    return { data: codec.decode(value), dataError: null };
  } catch (error) {
    return { data: undefined, dataError: String(error) };
  }
}

export function toDeadLetter<T>(letter: Record, codec: Codec<T>): DeadLetter<T> {
  const { topic, partition, offset } = shareOrigin(letter.headers)!;
  const headers = new Map(letter.headers.map(([name, value]) => [textOf(name)!, textOf(value)]));
  const failure = (name: string) => headers.get(name) ?? null;
  // A view would keep the whole page in memory.
  const value = letter.value && new Uint8Array(letter.value);
  return withStoredId({
    ...positionOf(topic, partition, offset),
    key: textOf(letter.key),
    headers: Object.fromEntries([...headers].filter(([name]) => !SHARE_HEADERS.test(name))),
    value,
    ...decodeData(value, codec),
    error: {
      message: failure(DeadLetterHeader.MESSAGE) ?? "",
      name: failure(DeadLetterHeader.EXCEPTION),
      stack: failure(DeadLetterHeader.STACK_TRACE),
    },
    deliveryCount: Number(failure(DeadLetterHeader.DELIVERY_COUNT)) || null,
    failedAt: letter.timestamp,
  });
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
