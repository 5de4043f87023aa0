/** Serves the fetch of a damaged replica (`cluster/repair/replica_copies.ts`). */
import { topicNameOf } from "../../cluster/image/metadata_image.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { FetchRequest, FetchResponse } from "../../protocol/messages/01_fetch.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { VERIFIED_BYTES_MAX } from "../../storage/segment/read_checks.ts";
import { isReservedTopic } from "../authorization/connect_topics.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { NO_RECORDS } from "./partition_data.ts";
import type { PartitionData } from "./fetch_partition.ts";

/** The client must be authorized as a follower. Throws `KafkaError`. */
export async function fetchForRepair(
  { topics }: FetchRequest,
  context: RequestContext,
): Promise<FetchResponse> {
  const { replicas, image } = context.services;
  if (topics.length !== 1 || topics[0].partitions.length !== 1) {
    throw new KafkaError("INVALID_REQUEST", "A repair fetches exactly one partition");
  }
  const [{ topicId, partitions: [{ partition, fetchOffset }] }] = topics;
  const topic = topicNameOf(image, topicId) ?? "";
  if (isReservedTopic(topic, context)) throw new KafkaError("TOPIC_AUTHORIZATION_FAILED");
  const { log } = replicas.require(topic, partition);
  if (log.topicId !== topicId) throw new KafkaError("INCONSISTENT_TOPIC_ID");
  const data = await log.newRead().run(() => readVerified(log, fetchOffset));
  return { responses: [{ topicId, partitions: [data] }] };
}

function readVerified(log: PartitionLog, offset: number): PartitionData {
  if (!log.isInUse) throw new KafkaError("KAFKA_STORAGE_ERROR");
  const { localStartOffset, logEndOffset, highWatermark } = log;
  const data = {
    partitionIndex: log.partition.partition,
    highWatermark,
    logStartOffset: log.isUnderRepair ? -1 : log.logStartOffset,
    records: NO_RECORDS,
  };
  if (offset < localStartOffset) return { ...data, lastStableOffset: localStartOffset };
  const damage = log.segments.locate(offset).segment.integrity.damageAt(offset);
  if (damage !== undefined) return { ...data, lastStableOffset: damage.nextOffset };
  const slice = log.read(Math.min(offset, logEndOffset), VERIFIED_BYTES_MAX, logEndOffset, true);
  if (slice === null) return data;
  return { ...data, records: log.copyVerified(slice) };
}
