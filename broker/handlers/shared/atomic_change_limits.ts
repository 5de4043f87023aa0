/**
 * Changes that are recorded as a whole, or not at all, cannot be made in steps: how much one request
 * may change is bounded instead. So many partitions have no room in one record batch by default
 * (`max.message.bytes`), where Kafka refuses them in the same way.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";

/** How many partitions one commit, or one change of a transaction, may name. */
export const PARTITIONS_PER_CHANGE_MAX = 50_000;

/** Throws UNKNOWN_SERVER_ERROR where topics have more partitions, and tells why in the log. */
export function requireBounded(
  topics: readonly { readonly partitions: readonly unknown[] }[],
  { services: { logger }, client, clientId }: RequestContext,
): void {
  let partitions = 0;
  for (const topic of topics) partitions += topic.partitions.length;
  if (partitions <= PARTITIONS_PER_CHANGE_MAX) return;
  logger.warn("request changes too many partitions at once; it has to be divided", {
    client: client.host,
    clientId,
    partitions,
    partitionsMax: PARTITIONS_PER_CHANGE_MAX,
  });
  throw new KafkaError("UNKNOWN_SERVER_ERROR", `${partitions} partitions in one request`);
}
