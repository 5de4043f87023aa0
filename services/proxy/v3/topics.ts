/** The v3 routes that list, create, expand and delete topics. */
import { z } from "zod";
import { createTopics } from "../../../client/admin/create_topic.ts";
import { requireAll } from "../../../client/admin/requests.ts";
import { createPartitions, deleteTopics } from "../../../client/admin/topics.ts";
import { topicNameProblem } from "../../host.ts";
import { type ProxyOperation, Reply } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import { badBody, payloadError } from "../http/errors.ts";
import { arrayOf, mapOf, optional, validate } from "../http/validation.ts";
import { describeTopic, listTopics, type TopicMetadata } from "../topics.ts";
import { operationsOf } from "./acl_names.ts";
import { AUTHORIZED_OPERATIONS_QUERY, NEW_TOPIC, PARTITIONS_COUNT } from "./requests.ts";
import {
  CLUSTER,
  collection,
  JSON_ONLY,
  related,
  requireCluster,
  resource,
  WITH_BODY,
} from "./resources.ts";
import { TOPIC, TOPICS } from "./schemas.ts";

interface Topic {
  readonly name: string;
  readonly isInternal: boolean;
  readonly replicationFactor: number;
  readonly partitionsCount: number;
  readonly authorizedOperations: readonly string[];
}

function topicData(call: Call, topic: Topic) {
  const path = ["topics", topic.name];
  return resource(call, "KafkaTopic", path, [["topic", topic.name]], {
    topic_name: topic.name,
    is_internal: topic.isInternal,
    replication_factor: topic.replicationFactor,
    partitions_count: topic.partitionsCount,
    partitions: related(call, ...path, "partitions"),
    configs: related(call, ...path, "configs"),
    partition_reassignments: related(call, ...path, "partitions", "-", "reassignment"),
    authorized_operations: topic.authorizedOperations,
  });
}

function fromMetadata(topic: TopicMetadata): Topic {
  return {
    name: topic.name!,
    isInternal: topic.isInternal,
    replicationFactor: topic.partitions[0]?.replicaNodes.length ?? 0,
    partitionsCount: topic.partitions.length,
    authorizedOperations: operationsOf(topic.topicAuthorizedOperations),
  };
}

function isTrue(text: string | null): boolean {
  return text?.toLowerCase() === "true";
}

const ASSIGNMENTS = mapOf(optional(arrayOf(z.unknown())));

/** Parses a manual replica assignment: `{"0": [1, 2], ...}`. */
function parseAssignments(input: unknown) {
  if (input === undefined || input === null) return [];
  if (typeof input !== "object" || Array.isArray(input)) {
    throw badBody("replicas_assignments must map partitions to arrays of broker IDs");
  }
  const assignments = validate(ASSIGNMENTS, input, ["replicas_assignments"]);
  return Object.keys(input).map((key) => {
    const brokerIds = assignments[key] ?? [];
    if (!/^\d+$/.test(key) || !brokerIds.every((id) => Number.isInteger(id))) {
      throw badBody(`replicas_assignments: partition ${key} must have an array of broker IDs`);
    }
    return { partitionIndex: Number(key), brokerIds: brokerIds as number[] };
  });
}

async function createTopic(call: Call): Promise<Reply> {
  const body = await call.requiredJson("Request body is empty. Data is required.");
  const fields = validate(NEW_TOPIC, body);
  const { topic_name: name, partitions_count: partitions, replication_factor: replicas } = fields;
  const assignments = parseAssignments(fields.replicas_assignments);
  const configs = (fields.configs ?? []).map(({ name, value }) => [name, value ?? null] as const);
  const validateOnly = fields.validate_only ?? false;
  if (topicNameProblem(name) !== null) throw payloadError("Invalid topic name.");
  requireCluster(call);
  const isAssigned = assignments.length > 0;
  const layout = isAssigned ? { assignments } : { partitions, replicationFactor: replicas };
  const [{ partitions: numPartitions, replicationFactor }] = requireAll(
    await createTopics(call.client, [{ name, configs, ...layout }], { validateOnly }),
  );
  // The response omits these numbers if the caller lacks the DescribeConfigs permission.
  const orRequested = (number: number, requested: number | undefined) =>
    number >= 0 ? number : requested ?? 0;
  const data = topicData(call, {
    name,
    isInternal: false,
    replicationFactor: orRequested(replicationFactor, assignments[0]?.brokerIds.length ?? replicas),
    partitionsCount: orRequested(numPartitions, isAssigned ? assignments.length : partitions),
    authorizedOperations: [],
  });
  return new Reply(validateOnly ? 200 : 201, data, { location: data.metadata.self });
}

async function deleteTopic(call: Call): Promise<void> {
  requireCluster(call);
  requireAll(await deleteTopics(call.client, [call.param("topic")]));
}

async function addPartitions(call: Call) {
  const body = await call.requiredJson(
    "Request body is empty. Partitions_count is required.",
  );
  const count = validate(PARTITIONS_COUNT, body).partitions_count;
  requireCluster(call);
  const name = call.param("topic");
  await createPartitions(call.client, name, count);
  return topicData(call, fromMetadata(await describeTopic(call.client, name)));
}

export const TOPIC_OPERATIONS: readonly ProxyOperation[] = [
  {
    method: "get",
    path: `${CLUSTER}/topics`,
    ...JSON_ONLY,
    summary: "List topics, excluding internal topics",
    query: AUTHORIZED_OPERATIONS_QUERY,
    response: TOPICS,
    async run(call) {
      requireCluster(call);
      const includeOperations = isTrue(call.query("includeAuthorizedOperations")) ||
        isTrue(call.query("include_authorized_operations"));
      const topics = await listTopics(call.client, includeOperations);
      const data = topics.map((topic) => topicData(call, fromMetadata(topic)));
      return collection(call, "KafkaTopicList", ["topics"], data);
    },
  },
  {
    method: "post",
    path: `${CLUSTER}/topics`,
    ...WITH_BODY,
    summary: "Create a topic",
    body: NEW_TOPIC,
    status: 201,
    response: TOPIC,
    otherResponses: { 200: TOPIC },
    run: createTopic,
  },
  {
    method: "get",
    path: `${CLUSTER}/topics/{topic}`,
    ...JSON_ONLY,
    summary: "Get a topic",
    query: AUTHORIZED_OPERATIONS_QUERY,
    response: TOPIC,
    async run(call) {
      requireCluster(call);
      const includeOperations = isTrue(call.query("include_authorized_operations"));
      const topic = await describeTopic(call.client, call.param("topic"), includeOperations);
      return topicData(call, fromMetadata(topic));
    },
  },
  {
    method: "patch",
    path: `${CLUSTER}/topics/{topic}`,
    ...WITH_BODY,
    summary: "Increase the partition count of a topic",
    body: PARTITIONS_COUNT,
    response: TOPIC,
    run: addPartitions,
  },
  {
    method: "delete",
    path: `${CLUSTER}/topics/{topic}`,
    ...JSON_ONLY,
    summary: "Delete a topic",
    run: deleteTopic,
  },
];
