/** Topics: list, create, add partitions, delete. */
import { z } from "zod";
import { topicNameProblem } from "../../host.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { CreatePartitions } from "../../../protocol/messages/37_create_partitions.ts";
import { Answer, type ProxyOperation } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import { badBody, payloadError } from "../http/errors.ts";
import { arrayOf, mapOf, optional, validate } from "../http/validation.ts";
import { describeTopic, listTopics, type TopicMetadata } from "../topics.ts";
import { operationsOf } from "./acl_names.ts";
import { NEW_TOPIC, PARTITIONS_COUNT, WITH_RIGHTS } from "./requests.ts";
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

/** How long the controller may take, in milliseconds. */
const TIMEOUT_MS = 30_000;

/** Leaves the number of partitions or replicas to the broker. */
const BROKER_DEFAULT = -1;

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

function ofMetadata(topic: TopicMetadata): Topic {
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

/** Which brokers have the replicas of each partition: `{"0": [1, 2], ...}`. */
function assignmentsFrom(given: unknown) {
  if (given === undefined || given === null) return [];
  if (typeof given !== "object" || Array.isArray(given)) {
    throw badBody("replicas_assignments must be an object of lists of broker ids");
  }
  const assignments = validate(ASSIGNMENTS, given, ["replicas_assignments"]);
  return Object.keys(given).map((key) => {
    const brokerIds = assignments[key] ?? [];
    if (!/^\d+$/.test(key) || !brokerIds.every((id) => Number.isInteger(id))) {
      throw badBody(`replicas_assignments: partition ${key} must have a list of broker ids`);
    }
    return { partitionIndex: Number(key), brokerIds: brokerIds as number[] };
  });
}

async function createTopic(call: Call): Promise<Answer> {
  const body = await call.requiredJson("Request body is empty. Data is required.");
  const fields = validate(NEW_TOPIC, body);
  const { topic_name: name, partitions_count: partitions, replication_factor: replicas } = fields;
  const assignments = assignmentsFrom(fields.replicas_assignments);
  const configs = (fields.configs ?? []).map(({ name, value }) => ({ name, value: value ?? null }));
  const validateOnly = fields.validate_only ?? false;
  if (topicNameProblem(name) !== null) throw payloadError("Invalid topic name.");
  requireCluster(call);
  const isAssigned = assignments.length > 0;
  const answer = await call.client.ask(CreateTopics, {
    topics: [{
      name,
      numPartitions: isAssigned ? BROKER_DEFAULT : partitions ?? BROKER_DEFAULT,
      replicationFactor: isAssigned ? BROKER_DEFAULT : replicas ?? BROKER_DEFAULT,
      assignments,
      configs,
    }],
    timeoutMs: TIMEOUT_MS,
    validateOnly,
  });
  const [{ errorCode, errorMessage, numPartitions, replicationFactor }] = answer.topics;
  requireNoError(errorCode, errorMessage);
  // Whoever may not see configs is not told these numbers.
  const told = (number: number, asked: number | undefined) => number >= 0 ? number : asked ?? 0;
  const data = topicData(call, {
    name,
    isInternal: false,
    replicationFactor: told(replicationFactor, assignments[0]?.brokerIds.length ?? replicas),
    partitionsCount: told(numPartitions, isAssigned ? assignments.length : partitions),
    authorizedOperations: [],
  });
  return new Answer(validateOnly ? 200 : 201, data, { location: data.metadata.self });
}

async function deleteTopic(call: Call): Promise<void> {
  requireCluster(call);
  const name = call.part("topic");
  const answer = await call.client.ask(DeleteTopics, {
    topics: [{ name }],
    topicNames: [name],
    timeoutMs: TIMEOUT_MS,
  });
  requireNoError(answer.responses[0].errorCode, answer.responses[0].errorMessage);
}

async function addPartitions(call: Call) {
  const body = await call.requiredJson(
    "Request body is empty. Partitions_count is required.",
  );
  const count = validate(PARTITIONS_COUNT, body).partitions_count;
  requireCluster(call);
  const name = call.part("topic");
  const answer = await call.client.ask(CreatePartitions, {
    topics: [{ name, count, assignments: null }],
    timeoutMs: TIMEOUT_MS,
  });
  requireNoError(answer.results[0].errorCode, answer.results[0].errorMessage);
  return topicData(call, ofMetadata(await describeTopic(call.client, name)));
}

export const TOPIC_OPERATIONS: readonly ProxyOperation[] = [
  {
    method: "get",
    path: `${CLUSTER}/topics`,
    ...JSON_ONLY,
    summary: "All topics but those of Kafka itself",
    query: WITH_RIGHTS,
    response: TOPICS,
    async run(call) {
      requireCluster(call);
      const withRights = isTrue(call.query("includeAuthorizedOperations")) ||
        isTrue(call.query("include_authorized_operations"));
      const topics = await listTopics(call.client, withRights);
      const data = topics.map((topic) => topicData(call, ofMetadata(topic)));
      return collection(call, "KafkaTopicList", ["topics"], data);
    },
  },
  {
    method: "post",
    path: `${CLUSTER}/topics`,
    ...WITH_BODY,
    summary: "Makes a topic",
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
    summary: "A topic",
    query: WITH_RIGHTS,
    response: TOPIC,
    async run(call) {
      requireCluster(call);
      const withRights = isTrue(call.query("include_authorized_operations"));
      const topic = await describeTopic(call.client, call.part("topic"), withRights);
      return topicData(call, ofMetadata(topic));
    },
  },
  {
    method: "patch",
    path: `${CLUSTER}/topics/{topic}`,
    ...WITH_BODY,
    summary: "Adds partitions to a topic",
    body: PARTITIONS_COUNT,
    response: TOPIC,
    run: addPartitions,
  },
  {
    method: "delete",
    path: `${CLUSTER}/topics/{topic}`,
    ...JSON_ONLY,
    summary: "Deletes a topic",
    run: deleteTopic,
  },
];
