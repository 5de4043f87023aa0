/** Fetches one record with its stored bytes, for callers that apply field masking themselves. */
import { partitionsUnavailableError } from "../../../../client/availability.ts";
import { ErrorCode, KafkaError } from "../../../../protocol/errors.ts";
import { ConsoleError } from "../../http/console_error.ts";
import {
  fetchFromEitherTier,
  INTERACTIVE_WAIT_MS_MAX,
} from "../../../../client/consumer/remote_fetch.ts";
import { storedBatches, type StoredRecord } from "../../../../client/consumer/stored_records.ts";
import { createMaskingClient } from "../../records/view_of.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import { requireTopic } from "../topics/topic_changes.ts";

export interface RecordPosition {
  readonly partition: number;
  readonly offset: string | number;
}

/** Throws `ConsoleError` if there is no readable record at the offset, and `KafkaError` if reading is denied. */
export async function storedRecord(
  context: CallerContext,
  topic: string,
  { partition, ...position }: RecordPosition,
): Promise<StoredRecord> {
  const offset = Number(position.offset);
  const leader = requireTopic(context, topic).partitions[partition]?.leader;
  if (leader === undefined) {
    throw new KafkaError(
      "UNKNOWN_TOPIC_OR_PARTITION",
      `Topic ${topic} has no partition ${partition}`,
    );
  }
  using cluster = createMaskingClient(context.serviceHost, context.caller);
  try {
    const limits = { maxWaitMs: 0, bytesMax: 1, remoteWaitMs: INTERACTIVE_WAIT_MS_MAX };
    const fetched = await getClusterState(context.serviceHost).nodes.readFrom(
      leader,
      () => fetchFromEitherTier(cluster, { topic, partition, offset }, limits),
    );
    if (fetched === null) throw partitionsUnavailableError(topic, [partition]);
    const [batch] = storedBatches(fetched, offset);
    if (batch?.unreadable) {
      const message = `Cannot read ${topic}-${partition} at offset ${offset}`;
      throw new ConsoleError(409, "CORRUPT_MESSAGE", `${message}: ${batch.unreadable.reason}.`);
    }
    if (batch?.records[0]?.offset === offset) return batch.records[0];
  } catch (error) {
    const isOutside = error instanceof KafkaError && error.code === ErrorCode.OFFSET_OUT_OF_RANGE;
    if (!isOutside) throw error;
  }
  throw new ConsoleError(
    404,
    "OFFSET_OUT_OF_RANGE",
    `${topic}-${partition} has no record at offset ${offset}. It may have been deleted or ` +
      "compacted away; check the partition's start and end offsets.",
  );
}
