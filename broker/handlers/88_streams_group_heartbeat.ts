/**
 * API 88, StreamsGroupHeartbeat: membership and task assignment for Kafka Streams (KIP-1071). It
 * also creates the application's internal topics.
 */
import { checkStreamsGroupHeartbeat } from "../../coordinator/group/streams/heartbeat_check.ts";
import { StatusCode } from "../../coordinator/group/streams/topology/status.ts";
import type { TopicInfo } from "../../coordinator/group/streams/topology/topology.ts";
import { abbreviate } from "../../coordinator/group/streams/topology/topology_check.ts";
import { filterInSteps } from "../../lib/async/steps.ts";
import type { TopicConfigs } from "../../protocol/derived_topic.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { StreamsGroupHeartbeat } from "../../protocol/messages/88_streams_group_heartbeat.ts";
import { Access } from "../authorization/access.ts";
import { inheritedConfigs } from "../configs/inherited.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { CONTROLLER_DEFAULT } from "./shared/auto_topic_creation.ts";
import { onBehalfOfClient } from "./shared/forwarded_creation.ts";
import { originOf } from "./shared/request_origin.ts";

/** A failed creation is reported, and not retried, for this many heartbeat intervals. */
const BACKOFF_HEARTBEATS = 2;
const LISTED_ERRORS_MAX = 3;

async function unauthorizedTopics(names: string[], context: RequestContext): Promise<string[]> {
  const access = Access.of(StreamsGroupHeartbeat.name, context);
  if (access === null || access.permitsQuietly("CREATE", "CLUSTER")) return [];
  const denied = filterInSteps(names, (name) => !access.permits("CREATE", "TOPIC", name));
  return await context.services.scheduler.run(denied);
}

/** Only a join has the topology, so the sources are read from the group. */
async function configsFromSources(
  groupId: string,
  { services }: RequestContext,
): Promise<TopicConfigs> {
  const { topology } = await services.groups.readInSteps(
    groupId,
    ({ streams }) => streams.describe(groupId),
  );
  const sources = new Set(
    topology?.subtopologies?.flatMap(({ sourceTopics = [] }) => sourceTopics),
  );
  return inheritedConfigs("state", [...sources], services);
}

/**
 * Starts creating the topics without waiting, or none of them if the client may not create all.
 * Returns the problem to report to the client, or null.
 */
async function createInternalTopics(
  groupId: string,
  topics: readonly TopicInfo[],
  backoffMs: number,
  context: RequestContext,
): Promise<string | null> {
  const names = topics.map(({ name }) => name);
  const denied = await unauthorizedTopics(names, context);
  if (denied.length > 0) {
    return `Unauthorized to CREATE on topics ${abbreviate(denied.join(", "))}.`;
  }
  const inherited = Object.entries(await configsFromSources(groupId, context));
  const definitions = topics.map(({ name, partitions, replicationFactor, topicConfigs }) => ({
    name,
    numPartitions: partitions,
    replicationFactor: replicationFactor || CONTROLLER_DEFAULT,
    assignments: [],
    configs: [
      ...topicConfigs.map(({ key, value }) => ({ name: key, value })),
      ...inherited.filter(([name]) => !topicConfigs.some(({ key }) => key === name)).map((
        [name, value],
      ) => ({ name, value })),
    ],
  }));
  const { autoTopics } = context.services;
  const errors = autoTopics.createWithBackoff(definitions, onBehalfOfClient(context), backoffMs);
  if (errors.length === 0) return null;
  const listed = errors.slice(0, LISTED_ERRORS_MAX).map(([name, error]) => `${name} (${error})`);
  const rest = errors.length - listed.length;
  return `Creation failed: ${abbreviate(listed.join(", "))}${rest > 0 ? ` and ${rest} more` : ""}.`;
}

export const streamsGroupHeartbeat = apiHandler({
  api: StreamsGroupHeartbeat,
  async handle(request, context) {
    const { groups } = context.services;
    if (!groups.isStreamsProtocolEnabled) throw new KafkaError("UNSUPPORTED_VERSION");
    checkStreamsGroupHeartbeat(request);
    const origin = originOf(context);
    const { response, missingTopics } = await groups.heartbeat(
      request.groupId,
      (shard) => shard.streams.heartbeat(origin, request),
    );
    if (missingTopics.length === 0) return response;
    const backoffMs = BACKOFF_HEARTBEATS * response.heartbeatIntervalMs;
    const problem = await createInternalTopics(request.groupId, missingTopics, backoffMs, context);
    if (problem === null) return response;
    const status = response.status.map((each) =>
      each.statusCode === StatusCode.MISSING_INTERNAL_TOPICS
        ? { ...each, statusDetail: `${each.statusDetail}; ${problem}` }
        : each
    );
    return { ...response, status };
  },
  failed({ code: errorCode, message: errorMessage }) {
    return { errorCode, errorMessage };
  },
});
