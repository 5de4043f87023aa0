/** Creates and checks the topic of a queue's delayed jobs. */
import {
  configValues,
  describeConfigs,
  readConfigs,
  topicResource,
} from "../../../client/admin/configs.ts";
import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import {
  describeInherited,
  inheritConfigs,
  type VisibleTopic,
  withSupportedConfigs,
} from "../../../client/admin/derived_topics.ts";
import { isAuthorized, topicMetadata } from "../../../client/admin/topics.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { currentTopic } from "../../../client/producer/topic_sender.ts";
import { delayedTopicOf, LEVELS } from "../../../protocol/delayed_jobs.ts";
import {
  derivedConfigs,
  ENCRYPTION,
  MASK_SOURCES,
  SIZE_LIMIT,
  TIERING,
  UPLOAD_LAG,
} from "../../../protocol/derived_topic.ts";

/** Forwarders read the broker's time by appending an empty record to this partition. */
export const CLOCK_PARTITION = LEVELS;

const TIMESTAMPS = { "message.timestamp.type": "LogAppendTime" };
const RETENTION = { "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1" };
const COPIED = [SIZE_LIMIT, "min.insync.replicas", "unclean.leader.election.enable"];

/** A purge frees only whole segments. */
const SEGMENTS = { "segment.bytes": String(64 * 1024 * 1024) };

/** A restore must find a job in its new level before it finds the commit in the old one. */
const UPLOADS = { [UPLOAD_LAG]: "30000" };

const configsOf = (cluster: ClusterClient, topic: string, keys: readonly string[]) =>
  cluster.withRetries(() => readConfigs(cluster, topicResource(topic), { keys }));

async function describe(cluster: ClusterClient, topic: string): Promise<VisibleTopic> {
  const described = await describeInherited(cluster, topic);
  if (described.isKnown) return described;
  throw new Error(`Delayed jobs require the DescribeConfigs permission on topic ${topic}`);
}

async function requireConfigs(
  cluster: ClusterClient,
  topic: string,
  required: Readonly<Record<string, string>>,
): Promise<void> {
  const actual = configValues(await configsOf(cluster, topic, Object.keys(required)));
  for (const [key, value] of Object.entries(required)) {
    if (actual[key] === value) continue;
    throw new Error(`Topic ${topic} has ${key}=${actual[key]}, but delayed jobs require ${value}`);
  }
}

/** Throws if the topic was created for another purpose, or would expose jobs that the queue's topic protects. */
export async function requireUsable(cluster: ClusterClient, queue: string): Promise<void> {
  const topic = delayedTopicOf(queue);
  await describe(cluster, topic);
  const { length } =
    (await cluster.withRetries(() => currentTopic(cluster, topic, false))).partitions;
  if (length <= CLOCK_PARTITION) {
    throw new Error(
      `Topic ${topic} has ${length} partitions, so it was not created for delayed jobs. Delete it, or rename the queue`,
    );
  }
  await requireConfigs(cluster, topic, TIMESTAMPS);
  const missing = await inheritConfigs(cluster, "state", [await describe(cluster, queue)], topic);
  const key = [ENCRYPTION, MASK_SOURCES].find((each) => each in missing);
  if (key === undefined) return;
  throw new Error(`Topic ${topic} would expose the jobs of ${queue}: set ${key}=${missing[key]}`);
}

export function requireRetention(cluster: ClusterClient, queue: string): Promise<void> {
  return requireConfigs(cluster, delayedTopicOf(queue), RETENTION);
}

/** Runs `check` unless the configs of both topics equal `passed`. Returns the configs with which it has passed. */
export async function checkIfChanged(
  cluster: ClusterClient,
  queue: string,
  passed: string | null,
  check: () => Promise<void>,
): Promise<string | null> {
  const resources = [queue, delayedTopicOf(queue)].map(topicResource);
  const read = () => cluster.withRetries(() => describeConfigs(cluster, resources));
  const before = JSON.stringify(await read());
  if (before === passed) return passed;
  const after = await check().then(read);
  return after.every(({ error }) => !error) && JSON.stringify(after) === before ? before : null;
}

/** A worker that cannot forward must not take levels from the other workers. */
export async function requirePermissions(cluster: ClusterClient, queue: string): Promise<void> {
  const names = [queue, delayedTopicOf(queue)];
  for (const topic of await topicMetadata(cluster, names, { includeOperations: true })) {
    const lacks = (["READ", "WRITE"] as const).find((each) => isAuthorized(topic, each) === false);
    if (lacks && !topic.errorCode) throw new Error(`Grant ${lacks} on topic ${topic.name}`);
  }
}

/** Creates the topic if it is missing, and throws unless jobs are safe in it. */
export async function setUpDelayedTopic(cluster: ClusterClient, queue: string): Promise<void> {
  const source = await describe(cluster, queue);
  const inherited = derivedConfigs("state", [source]);
  // Apache Kafka has neither masking nor an upload lag.
  const uploads = inherited[TIERING] === "true" && !source.lacksMasking ? UPLOADS : {};
  const copied = configValues(await configsOf(cluster, queue, COPIED), "topic");
  const { partitions } = await cluster.withRetries(() => cluster.topic(queue));
  // A reassignment adds replicas temporarily.
  const replicationFactor = Math.min(...partitions.map((each) => each.replicaNodes.length));
  const layout = { partitions: CLOCK_PARTITION + 1, replicationFactor };
  await withSupportedConfigs(
    { ...inherited, ...uploads, ...copied, ...TIMESTAMPS, ...RETENTION, ...SEGMENTS },
    (configs) => createTopicIfMissing(cluster, delayedTopicOf(queue), { ...layout, configs }),
  );
  await requireUsable(cluster, queue);
  await requireRetention(cluster, queue);
}
