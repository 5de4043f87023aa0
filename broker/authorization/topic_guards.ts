/** Authorizes Produce and the other APIs that operate on the partitions of a topic. */
import { duplicatesInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode, errorMessage } from "../../protocol/errors.ts";
import { Produce, type ProduceRequest } from "../../protocol/messages/00_produce.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { DeleteRecords } from "../../protocol/messages/21_delete_records.ts";
import { OffsetForLeaderEpoch } from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import { CreatePartitions } from "../../protocol/messages/37_create_partitions.ts";
import { DescribeProducers } from "../../protocol/messages/61_describe_producers.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../protocol/records/batch.ts";
import { CloseConnectionError } from "../network/connection.ts";
import type { Access } from "./access.ts";
import {
  authorizeEach,
  deniedTopic,
  type Guard,
  guard,
  type Verdict,
  withDenied,
} from "./guard.ts";

const { TOPIC_AUTHORIZATION_FAILED } = ErrorCode;
const DENIED_MESSAGE = errorMessage(TOPIC_AUTHORIZATION_FAILED);

/** Whether any batch is transactional. Invalid batches are left for the handler to reject. */
function hasTransactionalRecords({ topicData }: ProduceRequest): boolean {
  return topicData.some(({ partitionData }) =>
    partitionData.some(({ records }) =>
      records !== null && records.length >= BATCH_HEADER_BYTES &&
      new BatchView(records).isTransactional
    )
  );
}

/**
 * An ordinary request for authorized topics needs no generator, so it is always handled
 * synchronously.
 */
const produce = guard(Produce, (request, access) => {
  const { transactionalId, topicData } = request;
  if (
    transactionalId !== null &&
    !access.permitsQuietly("WRITE", "TRANSACTIONAL_ID", transactionalId) &&
    hasTransactionalRecords(request)
  ) {
    access.require("WRITE", "TRANSACTIONAL_ID", transactionalId);
  }
  const isAuthorized = !access.context.isLarge &&
    topicData.every((topic) => mayWrite(topic, access, "permitsQuietly"));
  return isAuthorized ? { request } : authorizeProduce(request, access);
});

function mayWrite(
  { name, topicId }: ProduceRequest["topicData"][number],
  access: Access,
  method: "permits" | "permitsQuietly",
): boolean {
  const topic = access.topicName(name, topicId);
  return topic === undefined || access[method]("WRITE", "TOPIC", topic);
}

function* authorizeProduce(
  request: ProduceRequest,
  access: Access,
): Steps<Verdict<typeof Produce.request.fields, typeof Produce.response.fields>> {
  const [topicData, denied] = yield* authorizeEach(
    request.topicData,
    (topic) => mayWrite(topic, access, "permits"),
    ({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(({ index }) => ({
        index,
        errorCode: TOPIC_AUTHORIZATION_FAILED,
        baseOffset: -1,
      })),
    }),
  );
  if (denied.length === 0) return { request };
  if (request.acks === 0) {
    throw new CloseConnectionError(
      "Produce with acks=0 failed: the client is not authorized to write to a topic",
    );
  }
  if (topicData.length === 0) return { response: { responses: denied } };
  return { request: { ...request, topicData }, complete: withDenied("responses", denied) };
}

const listOffsets = guard(ListOffsets, function* (request, access) {
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ name }) => access.permits("DESCRIBE", "TOPIC", name),
    deniedTopic,
  );
  return { request: { ...request, topics }, complete: withDenied("topics", denied) };
});

const offsetForLeaderEpoch = guard(OffsetForLeaderEpoch, function* (request, access) {
  if (access.permitsQuietly("CLUSTER_ACTION", "CLUSTER")) return { request };
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ topic }) => access.permits("DESCRIBE", "TOPIC", topic),
    ({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({
        partition,
        errorCode: TOPIC_AUTHORIZATION_FAILED,
      })),
    }),
  );
  return { request: { ...request, topics }, complete: withDenied("topics", denied) };
});

const deleteRecords = guard(DeleteRecords, function* (request, access) {
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ name }) => access.permits("DELETE", "TOPIC", name),
    ({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        lowWatermark: -1,
        errorCode: TOPIC_AUTHORIZATION_FAILED,
      })),
    }),
  );
  if (topics.length === 0) return { response: { topics: denied } };
  return { request: { ...request, topics }, complete: withDenied("topics", denied) };
});

const createPartitions = guard(CreatePartitions, function* (request, access) {
  // The controller rejects duplicate names, which takes precedence over authorization errors.
  const duplicates = yield* duplicatesInSteps(request.topics, ({ name }) => name);
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ name }) => duplicates.has(name) || access.permits("ALTER", "TOPIC", name),
    ({ name }) => ({ name, errorCode: TOPIC_AUTHORIZATION_FAILED }),
  );
  if (topics.length === 0) return { response: { results: denied } };
  return { request: { ...request, topics }, complete: withDenied("results", denied, "first") };
});

const describeProducers = guard(DescribeProducers, function* (request, access) {
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ name }) => access.permits("READ", "TOPIC", name),
    ({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        errorCode: TOPIC_AUTHORIZATION_FAILED,
        errorMessage: DENIED_MESSAGE,
      })),
    }),
  );
  return { request: { ...request, topics }, complete: withDenied("topics", denied) };
});

export const TOPIC_GUARDS: readonly Guard[] = [
  produce,
  listOffsets,
  deleteRecords,
  offsetForLeaderEpoch,
  createPartitions,
  describeProducers,
];
