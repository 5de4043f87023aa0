/** API 3, Metadata: brokers, topics and their partitions, making topics where configured. */
import {
  type MetadataImage,
  NO_LEADER,
  type TopicImage,
} from "../../cluster/image/metadata_image.ts";
import { mapInSteps, type Steps } from "../../lib/async/pacer.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  Metadata,
  type MetadataRequest,
  type MetadataResponse,
} from "../../protocol/messages/03_metadata.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import { isInternalTopic, topicNameProblem } from "../../storage/topic_partition.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import {
  CLUSTER_OPERATIONS,
  OPERATIONS_NOT_ASKED,
  TOPIC_OPERATIONS,
} from "./shared/authorized_operations.ts";
import { forward } from "../dispatch/forwarding.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { nodeEndpoint } from "./shared/leader_hints.ts";
import { isReachable, leaderFor, offlineReplicas } from "./shared/partition_metadata.ts";

const { max: CREATE_TOPICS_VERSION } = parseVersions(CreateTopics.request.versions);

/** From it on topics may be named by id. */
const TOPIC_IDS_VERSION = 12;
/** From it on a leader without the client's listener is told as such. */
const LISTENER_NOT_FOUND_VERSION = 6;
/** The cluster's operations are told up to this version; later by DescribeCluster. */
const CLUSTER_OPERATIONS_VERSION_MAX = 10;

/** More partitions than one request may make are refused (`MAX_PARTITIONS_PER_BATCH`). */
const CREATED_MAX = 10_000;

type TopicAnswer = NonNullable<MetadataResponse["topics"]>[number];
type PartitionAnswer = NonNullable<TopicAnswer["partitions"]>[number];

function isAllTopics({ topics }: MetadataRequest, version: number): boolean {
  return topics === null || (topics.length === 0 && version === 0);
}

function checkRequest(request: MetadataRequest, version: number): void {
  if (version >= TOPIC_IDS_VERSION) return;
  for (const { name, topicId } of request.topics ?? []) {
    if (name === null) {
      throw new KafkaError("INVALID_REQUEST", `Version ${version} needs the names of topics`);
    }
    if (topicId !== ZERO_UUID) {
      throw new KafkaError("INVALID_REQUEST", `Version ${version} has no topic ids`);
    }
  }
}

function partitionsOf(
  image: MetadataImage,
  topic: TopicImage,
  { version, client, services }: RequestContext,
): Steps<PartitionAnswer[]> {
  const { listener } = client;
  // Version 0 leaves out replicas that cannot be reached, and says so.
  const onlyReachable = version === 0;
  const shown = (ids: readonly number[]) =>
    onlyReachable ? ids.filter((id) => isReachable(image.brokers.get(id), listener)) : ids;
  return mapInSteps(topic.partitions.entries(), ([partitionIndex, partition]) => {
    const replicaNodes = shown(partition.replicas);
    const isrNodes = shown(partition.isr);
    const isInVain = services.replicas.leadsInVain(topic.name, partitionIndex);
    const leaderId = isInVain ? NO_LEADER : leaderFor(image, partition, listener);
    let errorCode: number = ErrorCode.NONE;
    if (leaderId < 0) {
      const unlisted = !isInVain && image.brokers.has(partition.leader) &&
        version >= LISTENER_NOT_FOUND_VERSION;
      errorCode = unlisted ? ErrorCode.LISTENER_NOT_FOUND : ErrorCode.LEADER_NOT_AVAILABLE;
    } else if (
      replicaNodes.length < partition.replicas.length || isrNodes.length < partition.isr.length
    ) {
      errorCode = ErrorCode.REPLICA_NOT_AVAILABLE;
    }
    return {
      errorCode,
      partitionIndex,
      leaderId,
      leaderEpoch: partition.leaderEpoch,
      replicaNodes,
      isrNodes,
      offlineReplicas: offlineReplicas(image, partition, listener),
    };
  });
}

function failedTopic(name: string | null, topicId: string, errorCode: number): TopicAnswer {
  const isInternal = name !== null && isInternalTopic(name);
  return { errorCode, name, topicId, isInternal, partitions: [] };
}

/** Topics that do not exist are made where that is allowed; whoever asked asks again. */
function createMissing(
  names: readonly string[],
  request: MetadataRequest,
  context: RequestContext,
): void {
  const { services } = context;
  const mayCreate = request.allowAutoTopicCreation &&
    services.config.boolean("auto.create.topics.enable");
  if (!mayCreate || names.length === 0) return;
  if (names.length <= CREATED_MAX) {
    // The request is forwarded in the client's name, so that it counts toward the client's quota.
    const forwarded = { ...context, version: CREATE_TOPICS_VERSION };
    services.autoTopics.create(names, (create) => forward(CreateTopics, create, forwarded));
  } else services.logger.warn("too many topics at once to be made", { topics: names.length });
}

/** What is told of topics, those that exist first. */
class TopicAnswers {
  /** Topics that do not exist and have names that they may have. */
  readonly missing: string[] = [];
  private readonly found: TopicAnswer[] = [];
  private readonly failed: TopicAnswer[] = [];

  constructor(
    private readonly image: MetadataImage,
    private readonly withOperations: boolean,
    private readonly context: RequestContext,
  ) {}

  get all(): TopicAnswer[] {
    return this.found.length === 0 ? this.failed : this.found.concat(this.failed);
  }

  private told(answer: TopicAnswer): TopicAnswer {
    return this.withOperations
      ? { ...answer, topicAuthorizedOperations: TOPIC_OPERATIONS }
      : answer;
  }

  *addByName(name: string): Steps<void> {
    const topic = this.image.topicsByName.get(name);
    if (topic !== undefined) return yield* this.add(topic);
    const isPossible = topicNameProblem(name) === null;
    if (isPossible) this.missing.push(name);
    const errorCode = isPossible
      ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      : ErrorCode.INVALID_TOPIC_EXCEPTION;
    this.failed.push(this.told(failedTopic(name, ZERO_UUID, errorCode)));
  }

  *add(topic: TopicImage): Steps<void> {
    const { name, id: topicId } = topic;
    const partitions = yield* partitionsOf(this.image, topic, this.context);
    const isInternal = isInternalTopic(name);
    this.found.push(this.told({ errorCode: 0, name, topicId, isInternal, partitions }));
  }
}

function* topicsOf(
  request: MetadataRequest,
  image: MetadataImage,
  context: RequestContext,
): Steps<TopicAnswer[]> {
  const answers = new TopicAnswers(image, request.includeTopicAuthorizedOperations, context);
  if (isAllTopics(request, context.version)) {
    for (const topic of image.topicsByName.values()) {
      yield* answers.add(topic);
      yield;
    }
    return answers.all;
  }
  const wanted = request.topics ?? [];
  if (wanted.some(({ topicId }) => topicId !== ZERO_UUID)) {
    return yield* topicsById(wanted, image, answers);
  }
  const seen = new Set<string>();
  for (const { name } of wanted) {
    if (!seen.has(name!)) {
      seen.add(name!);
      yield* answers.addByName(name!);
    }
    yield;
  }
  createMissing(answers.missing, request, context);
  return answers.all;
}

/** Ids that nobody knows come first. Where any topic is named by id, those named otherwise do not count. */
function* topicsById(
  wanted: readonly { readonly topicId: string }[],
  image: MetadataImage,
  answers: TopicAnswers,
): Steps<TopicAnswer[]> {
  const seen = new Set([ZERO_UUID]);
  const unknown: TopicAnswer[] = [];
  for (const { topicId } of wanted) {
    if (!seen.has(topicId)) {
      seen.add(topicId);
      const topic = image.topicsById.get(topicId);
      if (topic === undefined) {
        unknown.push(failedTopic(null, topicId, ErrorCode.UNKNOWN_TOPIC_ID));
      } else yield* answers.add(topic);
    }
    yield;
  }
  return unknown.concat(answers.all);
}

function* answer(request: MetadataRequest, context: RequestContext): Steps<MetadataResponse> {
  const { services: { image, clusterId }, version, client } = context;
  const topics = yield* topicsOf(request, image, context);
  const brokers = [...image.brokers.keys()].flatMap((id) =>
    nodeEndpoint(image, id, client.listener) ?? []
  );
  const alive = [...image.brokers.values()].find(({ fenced }) => !fenced);
  const withCluster = request.includeClusterAuthorizedOperations &&
    version <= CLUSTER_OPERATIONS_VERSION_MAX;
  return {
    brokers,
    clusterId,
    controllerId: alive?.id ?? -1,
    topics,
    clusterAuthorizedOperations: withCluster ? CLUSTER_OPERATIONS : OPERATIONS_NOT_ASKED,
  };
}

export const metadata = apiHandler({
  api: Metadata,
  handle(request, context) {
    checkRequest(request, context.version);
    return inSteps(context, answer(request, context));
  },
  failed({ code }, request) {
    const topics = (request.topics ?? []).map(({ name, topicId }) => ({
      errorCode: code,
      name: name ?? "",
      topicId,
      isInternal: false,
      partitions: [],
    }));
    return { topics, errorCode: code };
  },
});
