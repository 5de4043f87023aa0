/**
 * API 25, AddOffsetsToTxn (KIP-98): adds a group's offsets partition to a producer's transaction.
 * Clients that use transaction version 2 skip this request (KIP-890).
 */
import { GROUP_METADATA_TOPIC } from "../../coordinator/group/group_coordinator.ts";
import { hashOf } from "../../lib/crypto/java_hash.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { AddOffsetsToTxn } from "../../protocol/messages/25_add_offsets_to_txn.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

/** The first version whose clients understand PRODUCER_FENCED. */
const PRODUCER_FENCED_VERSION = 2;

export const addOffsetsToTxn = apiHandler({
  api: AddOffsetsToTxn,
  async handle(request, { services }) {
    const { transactionalId, groupId } = request;
    if (transactionalId === "") throw new KafkaError("INVALID_REQUEST");
    const { groups, transactions, config } = services;
    // As in Kafka, use the configured partition count if the offsets topic does not exist yet.
    const partition = groups.partitionOf(groupId) ??
      hashOf(groupId) % config.number("offsets.topic.num.partitions");
    const offsets = new Map([[GROUP_METADATA_TOPIC, new Set([partition])]]);
    await transactions.addPartitions(transactionalId, request, offsets, 0);
    return { errorCode: ErrorCode.NONE };
  },
  failed({ code }, _, { version }) {
    const isOldClient = version < PRODUCER_FENCED_VERSION && code === ErrorCode.PRODUCER_FENCED;
    return { errorCode: isOldClient ? ErrorCode.INVALID_PRODUCER_EPOCH : code };
  },
});
