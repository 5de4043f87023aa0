/** Deletes an application's internal topics and committed offsets. */
import { deleteGroup } from "../../../client/admin/groups.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { codeOf, ErrorCode, errorMessage, KafkaError } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { clientFactory } from "../../runtime/clients.ts";
import { keepingAlive } from "../../runtime/clock.ts";
import { requireKnownOptions } from "../../runtime/options.ts";
import type { StartOptions } from "../api.d.ts";
import { TopologyError } from "../model/errors.ts";
import type { TopologyPlan } from "../model/plan.ts";
import { explainDenied } from "./errors.ts";
import { activeInstances } from "./group_protocol.ts";
import { changelogTopics, repartitionTopics } from "./layout.ts";
import { START_OPTIONS } from "./start_options.ts";
import { describeTopics } from "./topics.ts";
import { otherOwnerOf, readTopologyRecord, topologyTopic } from "./topology_record.ts";

/** Shorter than the request timeout, so that the broker responds first. */
const DELETE_TIMEOUT_MS = 20_000;

/** Resolves once no broker knows the topics, so that an immediate start cannot find them. */
async function deleteTopics(cluster: ClusterClient, names: string[]): Promise<void> {
  if (names.length === 0) return;
  const topics = names.map((name) => ({ name }));
  await cluster.withRetries(async () => {
    const request = { topics, topicNames: names, timeoutMs: DELETE_TIMEOUT_MS };
    for (const result of (await cluster.request(DeleteTopics, request)).responses) {
      if (result.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
      const reason = result.errorMessage || errorMessage(result.errorCode);
      requireNoError(result.errorCode, `Failed to delete topic ${result.name}: ${reason}`);
    }
  });
  await cluster.withRetries(async () => {
    for (const node of await cluster.nodes()) {
      const request = { topics, allowAutoTopicCreation: false };
      const known = (await cluster.sendToNode(node, Metadata, request)).topics
        .find(({ errorCode }) => errorCode === ErrorCode.NONE);
      if (known === undefined) continue;
      throw new KafkaError("REQUEST_TIMED_OUT", `Broker ${node.id} still has topic ${known.name}`);
    }
  }, DELETE_TIMEOUT_MS);
}

/** Topics are never matched by prefix, because the ID of another application can start with this one's. */
async function ownTopics(cluster: ClusterClient, plan: TopologyPlan): Promise<string[]> {
  const { applicationId } = plan;
  const record = await readTopologyRecord(cluster, applicationId);
  const recorded = new Set(Object.keys(record?.topics ?? {}));
  const names = new Set([
    ...repartitionTopics(plan),
    ...changelogTopics(plan),
    ...recorded,
    ...record?.retired ?? [],
  ]);
  names.delete(topologyTopic(applicationId));
  const own: string[] = [];
  for (const name of (await describeTopics(cluster, [...names])).keys()) {
    if (recorded.has(name) || await otherOwnerOf(cluster, applicationId, name) === null) {
      own.push(name);
    }
  }
  return own;
}

async function reset(cluster: ClusterClient, plan: TopologyPlan): Promise<void> {
  const { applicationId } = plan;
  const { length } = await activeInstances(cluster, applicationId);
  if (length > 0) {
    throw new TopologyError(
      `Failed to reset application ${applicationId}: its group has ${length} active ` +
        `${
          length === 1 ? "member" : "members"
        }. Stop all instances first. One that crashed remains ` +
        "a member until its session timeout.",
    );
  }
  // In this order, a start after an interrupted reset fails instead of applying the input twice.
  await deleteTopics(cluster, await ownTopics(cluster, plan));
  await deleteGroup(cluster, applicationId).catch((error) => {
    if (codeOf(error) !== ErrorCode.GROUP_ID_NOT_FOUND) throw error;
  });
  await deleteTopics(cluster, [topologyTopic(applicationId)]);
}

/** It can be repeated after a failure. Local state is discarded at the next start, because topic IDs change. */
export async function resetApplication(
  plan: TopologyPlan,
  options: StartOptions = {},
): Promise<void> {
  requireKnownOptions("reset()", options, START_OPTIONS);
  const cluster = clientFactory(options, plan.applicationId)();
  try {
    await keepingAlive(reset(cluster, plan));
  } catch (error) {
    throw explainDenied(error, plan.applicationId);
  } finally {
    cluster.close();
  }
}
