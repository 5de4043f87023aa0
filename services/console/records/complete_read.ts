/** Reading for exports and `consume`, which must fail rather than omit a record. */
import type { ClusterClient } from "../../../client/cluster.ts";
import type { FetchedBatches, FetchOptions } from "../../../client/consumer/fetch.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { fetchStored } from "../../../client/consumer/transactions.ts";

export interface PartitionPosition {
  readonly topic: string;
  /** The topic's ID when the read started. */
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
}

/**
 * Fetches at least one batch from an offset that was below the end of the partition when the read started.
 * Throws `KafkaError` and `ConnectionError`.
 */
export async function fetchExisting(
  client: ClusterClient,
  { topic, topicId, partition, offset }: PartitionPosition,
  options: FetchOptions,
): Promise<FetchedBatches> {
  const location = `offset ${offset} of ${topic}-${partition}`;
  try {
    return await client.withRetries(async () => {
      if ((await client.topic(topic)).topicId !== topicId) {
        throw new KafkaError("INVALID_TOPIC_EXCEPTION", `${topic} was recreated during the read`);
      }
      const response = await fetchStored(client, topic, new Map([[partition, offset]]), options);
      const fetched = response.get(partition);
      if (fetched !== undefined && fetched.bytes.length > 0) return fetched;
      // A new leader's high watermark can lag behind the old leader's for a moment.
      throw new KafkaError("OFFSET_NOT_AVAILABLE", `the leader returned no data at ${location}`);
    });
  } catch (error) {
    if (!(error instanceof KafkaError) || error.errorName !== "OFFSET_OUT_OF_RANGE") throw error;
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `${location} is not in the log: retention or a truncation deleted it before it was read`,
    );
  }
}

export function unreadableError(
  topic: string,
  partition: number,
  range: {
    readonly offset: number | string;
    readonly lastOffset: number | string;
    readonly reason: string;
  },
): KafkaError {
  const { offset, lastOffset, reason } = range;
  const message =
    `cannot read offsets ${offset} to ${lastOffset} of ${topic}-${partition}: ${reason}`;
  return new KafkaError("INVALID_RECORD", message);
}
