/**
 * API 25, AddOffsetsToTxn (KIP-98): the offsets of a group become part of a producer's transaction.
 * Clients of transaction version 2 need not ask (KIP-890).
 */
import { GROUP_METADATA_TOPIC } from "../../coordinator/group/group_coordinator.ts";
import { hashOf } from "../../lib/crypto/java_hash.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { AddOffsetsToTxn } from "../../protocol/messages/25_add_offsets_to_txn.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

/** From it on clients know PRODUCER_FENCED. */
const PRODUCER_FENCED_VERSION = 2;

export const addOffsetsToTxn = apiHandler({
  api: AddOffsetsToTxn,
  async handle(request, { services }) {
    const { transactionalId, groupId } = request;
    if (transactionalId === "") throw new KafkaError("INVALID_REQUEST");
    const { groups, transactions, config } = services;
    // As Kafka, which counts the partitions that the topic will have before it is there.
    const partition = groups.partitionOf(groupId) ??
      hashOf(groupId) % config.number("offsets.topic.num.partitions");
    const offsets = new Map([[GROUP_METADATA_TOPIC, new Set([partition])]]);
    await transactions.addPartitions(transactionalId, request, offsets, 0);
    return { errorCode: ErrorCode.NONE };
  },
  failed({ code }, _, { version }) {
    const isOld = version < PRODUCER_FENCED_VERSION && code === ErrorCode.PRODUCER_FENCED;
    return { errorCode: isOld ? ErrorCode.INVALID_PRODUCER_EPOCH : code };
  },
});
