/** Authorizes the metadata APIs. A topic is hidden from clients that may not describe it. */
import { isFlaggedInternal } from "../../config/internal_topics.ts";
import { filterInSteps, mapInSteps } from "../../lib/async/steps.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Metadata, type MetadataRequest } from "../../protocol/messages/03_metadata.ts";
import { DescribeCluster } from "../../protocol/messages/60_describe_cluster.ts";
import { DescribeTopicPartitions } from "../../protocol/messages/75_describe_topic_partitions.ts";
import { AUTHORIZED_OPERATIONS_OMITTED } from "../handlers/shared/authorized_operations.ts";
import type { Access } from "./access.ts";
import { authorizeEach, type Guard, guard } from "./guard.ts";
import { autoCreatesTopics } from "../../config/remote_store.ts";

const { TOPIC_AUTHORIZATION_FAILED } = ErrorCode;

/** Returns the client's authorized operations on the cluster, if it requested them. */
function clusterOperations(operations: number | undefined, access: Access): number | undefined {
  if (operations === undefined || operations === AUTHORIZED_OPERATIONS_OMITTED) return operations;
  return access.permits("DESCRIBE", "CLUSTER")
    ? access.authorizedOperations(operations, "CLUSTER")
    : 0;
}

function withAuthorizedOperations<
  T extends { readonly name?: string | null; readonly topicAuthorizedOperations?: number },
>(topic: T, access: Access): T {
  const { name, topicAuthorizedOperations = AUTHORIZED_OPERATIONS_OMITTED } = topic;
  if (topicAuthorizedOperations === AUTHORIZED_OPERATIONS_OMITTED) return topic;
  const authorized = access.authorizedOperations(topicAuthorizedOperations, "TOPIC", name ?? "");
  return { ...topic, topicAuthorizedOperations: authorized };
}

type RequestedTopic = NonNullable<MetadataRequest["topics"]>[number];

/** Whether this request would auto-create a topic that the client may not create. */
function isForbiddenCreation(topic: string, request: MetadataRequest, access: Access): boolean {
  const { image, config } = access.context.services;
  if (!request.allowAutoTopicCreation || !autoCreatesTopics(config)) return false;
  return !image.topicsByName.has(topic) && !access.permitsQuietly("CREATE", "CLUSTER") &&
    !access.permits("CREATE", "TOPIC", topic);
}

const metadata = guard(Metadata, function* (request, access) {
  const { topics } = request;
  const isAll = topics === null || (access.context.version === 0 && topics.length === 0);
  const failed: { errorCode: number; name: string | null; topicId: string; isInternal: boolean }[] =
    [];
  const deny = (name: string | null, topicId: string, isInternal: boolean) => {
    failed.push({ errorCode: TOPIC_AUTHORIZATION_FAILED, name, topicId, isInternal });
    return false;
  };
  const isAuthorized = ({ name, topicId }: RequestedTopic) => {
    const topic = access.topicName(name, topicId);
    if (topic === undefined) return true;
    if (!access.permits("DESCRIBE", "TOPIC", topic)) {
      return topicId === ZERO_UUID ? deny(topic, ZERO_UUID, false) : deny(null, topicId, false);
    }
    return !isForbiddenCreation(topic, request, access) ||
      deny(topic, ZERO_UUID, isFlaggedInternal(topic));
  };
  const allowed = isAll ? topics : yield* filterInSteps(topics!, isAuthorized);
  // In version 0, an empty list means all topics.
  const isAllDenied = !isAll && allowed!.length === 0;
  return {
    request: { ...request, topics: allowed },
    *complete(response) {
      const listed = isAllDenied ? [] : response.topics ?? [];
      const visible = isAll
        ? yield* filterInSteps(
          listed,
          ({ name }) => access.permitsQuietly("DESCRIBE", "TOPIC", name ?? ""),
        )
        : listed;
      const described = yield* mapInSteps(
        visible,
        (topic) => withAuthorizedOperations(topic, access),
      );
      return {
        ...response,
        clusterAuthorizedOperations: clusterOperations(
          response.clusterAuthorizedOperations,
          access,
        ),
        topics: described.concat(failed),
      };
    },
  };
});

const describeTopicPartitions = guard(DescribeTopicPartitions, function* (request, access) {
  const isAll = request.topics.length === 0;
  // List all topics explicitly, so that the next cursor cannot reveal a hidden one.
  const requested = isAll
    ? yield* mapInSteps(access.context.services.image.topicsByName.keys(), (name) => ({ name }))
    : request.topics;
  const [allowed, denied] = yield* authorizeEach(
    requested,
    ({ name }) => access[isAll ? "permitsQuietly" : "permits"]("DESCRIBE", "TOPIC", name),
    ({ name }) => ({ errorCode: TOPIC_AUTHORIZATION_FAILED, name }),
  );
  const { cursor } = request;
  const isHidden = cursor !== null && !allowed.some(({ name }) => name === cursor.topicName) &&
    (isAll || denied.some(({ name }) => name === cursor.topicName));
  const topics = isHidden
    ? yield* filterInSteps(allowed, ({ name }) => name > cursor.topicName)
    : allowed;
  const failed = isAll
    ? []
    : yield* filterInSteps(denied, ({ name }) => cursor === null || name >= cursor.topicName);
  if (topics.length === 0) return { response: { topics: failed } };
  return {
    request: { ...request, topics, cursor: isHidden ? null : cursor },
    *complete(response) {
      const described = yield* mapInSteps(
        response.topics ?? [],
        (topic) => withAuthorizedOperations(topic, access),
      );
      return { ...response, topics: described.concat(failed) };
    },
  };
});

const describeCluster = guard(DescribeCluster, (request, access) => {
  if (access.context.client.role === "controller") access.require("ALTER", "CLUSTER");
  return {
    request,
    complete: (response) => ({
      ...response,
      clusterAuthorizedOperations: clusterOperations(response.clusterAuthorizedOperations, access),
    }),
  };
});

export const METADATA_GUARDS: readonly Guard[] = [
  metadata,
  describeTopicPartitions,
  describeCluster,
];
