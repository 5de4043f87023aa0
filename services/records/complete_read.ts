/** Reading for exports and `consume`, which must fail rather than omit a record. */
import { sleep } from "../../lib/async/clock.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import type { FetchedBatches, FetchOptions } from "../../client/consumer/fetch.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BULK_WAIT_MS_MAX, fetchFromEitherTier } from "../../client/consumer/remote_fetch.ts";

/** A new leader's high watermark can lag behind the old leader's for a moment. */
const EMPTY_FETCHES_MAX = 20;
const BACKOFF_MS = 250;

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
  const beforeFetch = async () => {
    if ((await client.topic(topic)).topicId === topicId) return;
    throw new KafkaError("INVALID_TOPIC_EXCEPTION", `${topic} was recreated during the read`);
  };
  const limits = { ...options, remoteWaitMs: BULK_WAIT_MS_MAX, beforeFetch };
  try {
    for (let attempt = 1;; attempt++) {
      const fetched = await fetchFromEitherTier(client, { topic, partition, offset }, limits);
      if (fetched.bytes.length > 0) return fetched;
      if (attempt === EMPTY_FETCHES_MAX) {
        throw new KafkaError("OFFSET_NOT_AVAILABLE", `the leader returned no data at ${location}`);
      }
      client.invalidateTopic(topic);
      await sleep(client.clock, BACKOFF_MS);
    }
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
