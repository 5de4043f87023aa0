/**
 * An atomic change cannot be applied incrementally, so its size is limited instead. By default,
 * this many partitions do not fit in one record batch (`max.message.bytes`), and Kafka rejects them
 * with the same error.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";

/** The maximum number of partitions in one offset commit or transaction update. */
export const PARTITIONS_PER_CHANGE_MAX = 50_000;

/** Logs a warning and throws UNKNOWN_SERVER_ERROR if the topics exceed the partition limit. */
export function enforcePartitionLimit(
  topics: readonly { readonly partitions: readonly unknown[] }[],
  { services: { logger }, client, clientId }: RequestContext,
): void {
  let partitions = 0;
  for (const topic of topics) partitions += topic.partitions.length;
  if (partitions <= PARTITIONS_PER_CHANGE_MAX) return;
  logger.warn("too many partitions in one request; split it into smaller requests", {
    client: client.host,
    clientId,
    partitions,
    partitionsMax: PARTITIONS_PER_CHANGE_MAX,
  });
  throw new KafkaError(
    "UNKNOWN_SERVER_ERROR",
    `The request has ${partitions} partitions, but the limit is ${PARTITIONS_PER_CHANGE_MAX}`,
  );
}
