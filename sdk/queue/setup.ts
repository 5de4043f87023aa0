/** Creates a queue's topics and configures its share group. */
import {
  alterConfigs,
  type ConfigResource,
  configValues,
  describeConfigs,
  groupResource,
  topicResource,
} from "../../client/admin/configs.ts";
import { failedTo, viaBroker } from "../../client/admin/requests.ts";
import { createTopicIfMissing } from "../../client/admin/create_topic.ts";
import {
  describeInherited,
  inheritConfigs,
  withSupportedConfigs,
} from "../../client/admin/derived_topics.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { derivedConfigs } from "../../protocol/derived_topic.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { requireKnownOptions } from "../runtime/options.ts";
import type { Configs, SetupOptions } from "./api.d.ts";

const OFFSET_RESET = "share.auto.offset.reset";
const DEAD_LETTER_CONSENT = { "errors.deadletterqueue.group.enable": "true" };

const SETUP_OPTIONS = [
  "deliveryLimit",
  "lockDurationMs",
  "backoffMs",
  "backoffMaxMs",
  "deadLetterTopic",
  "groupConfigs",
  "partitions",
  "replicationFactor",
  "topicConfigs",
] as const;

const entriesOf = (configs: Configs) =>
  Object.entries(configs).map(([name, value]) => [name, String(value)] as const);

function groupConfigsOf(options: SetupOptions): Record<string, string> {
  const { deadLetterTopic } = options;
  const configs = Object.entries({
    [OFFSET_RESET]: "earliest",
    "share.delivery.count.limit": options.deliveryLimit,
    "share.record.lock.duration.ms": options.lockDurationMs,
    "takhin.share.retry.backoff.ms": options.backoffMs,
    "takhin.share.retry.backoff.max.ms": options.backoffMaxMs,
    "errors.deadletterqueue.topic.name": deadLetterTopic,
    "errors.deadletterqueue.copy.record.enable": deadLetterTopic === undefined ? undefined : true,
    ...options.groupConfigs,
  }).filter(([, value]) => value !== undefined);
  return Object.fromEntries(configs.map(([name, value]) => [name, String(value)]));
}

function withHint(error: KafkaError): KafkaError {
  const isUnknown = error.errorName === "INVALID_CONFIG" &&
    /: Unknown .*(?:takhin\.|errors\.deadletterqueue\.)/.test(error.message);
  const hint = "this broker does not support backoffMs, backoffMaxMs or deadLetterTopic";
  return isUnknown ? new KafkaError(error.errorName, `${error.message} (${hint})`) : error;
}

/** Returns whether the topic was created. */
async function createIfMissing(
  cluster: ClusterClient,
  name: string,
  { partitions, replicationFactor, topicConfigs = {} }: SetupOptions,
): Promise<boolean> {
  const configs = Object.fromEntries(entriesOf(topicConfigs));
  try {
    return await createTopicIfMissing(cluster, name, { partitions, replicationFactor, configs });
  } catch (error) {
    throw error instanceof KafkaError ? withHint(error) : error;
  }
}

function setConfigs(
  cluster: ClusterClient,
  resource: ConfigResource,
  configs: Configs,
): Promise<void> {
  return cluster.withRetries(async () => {
    const [{ name, error }] = await alterConfigs(cluster, [[resource, entriesOf(configs)]]);
    if (error !== null) throw withHint(failedTo(`configure ${resource.type} ${name}`, error));
  });
}

/**
 * Brokers apply a config some time after the controller has stored it. A leader that has not applied this one
 * would start the group at the end of the topic, and skip the existing jobs.
 */
function awaitOffsetReset(cluster: ClusterClient, group: string, expected: string): Promise<void> {
  const resources = [groupResource(group)];
  return cluster.withRetries(async () => {
    for (const node of await cluster.nodes()) {
      const [{ error, configs }] = await describeConfigs(viaBroker(cluster, node), resources, {
        keys: [OFFSET_RESET],
      });
      if (error !== null) throw failedTo(`describe the configs of group ${group}`, error);
      if (configValues(configs)[OFFSET_RESET] === expected) continue;
      const message = `Broker ${node.id} has not applied the configs of group ${group} yet`;
      throw new KafkaError("REQUEST_TIMED_OUT", message);
    }
  });
}

/** The queue's topic may not exist yet, so the requested configs count as a source too. */
async function setUpDeadLetters(
  cluster: ClusterClient,
  name: string,
  source: string,
  { replicationFactor, topicConfigs: sourceConfigs = {} }: SetupOptions,
): Promise<void> {
  const requested = entriesOf(sourceConfigs)
    .map(([name, value]) => [name, value.trim().toLowerCase()]);
  const sources = [
    await describeInherited(cluster, source, { mayBeMissing: true }),
    { name: source, overrides: Object.fromEntries(requested) },
  ];
  const isCreated = await withSupportedConfigs(
    { ...DEAD_LETTER_CONSENT, ...derivedConfigs("dead-letters", sources) },
    (topicConfigs) =>
      createIfMissing(cluster, name, { partitions: 1, replicationFactor, topicConfigs }),
  );
  if (isCreated) return;
  await setConfigs(cluster, topicResource(name), DEAD_LETTER_CONSENT);
  await inheritConfigs(cluster, "dead-letters", sources, name);
}

/** The topic is created last, so that a running worker cannot fetch from it with the old configs. */
export async function setUpQueue(
  cluster: ClusterClient,
  { topic, group }: { readonly topic: string; readonly group: string },
  options: SetupOptions,
): Promise<void> {
  requireKnownOptions("setup()", options, SETUP_OPTIONS);
  const { deadLetterTopic } = options;
  if (deadLetterTopic !== undefined) {
    await setUpDeadLetters(cluster, deadLetterTopic, topic, options);
  }
  const configs = groupConfigsOf(options);
  await setConfigs(cluster, groupResource(group), configs);
  await awaitOffsetReset(cluster, group, configs[OFFSET_RESET]);
  await createIfMissing(cluster, topic, options);
}

export function isMissingTopic(error: unknown): error is KafkaError {
  return error instanceof KafkaError && error.errorName === "UNKNOWN_TOPIC_OR_PARTITION";
}

/** Explains UNKNOWN_TOPIC_OR_PARTITION, and returns other errors unchanged. */
export function explainMissingTopic(error: unknown, topic: string): unknown {
  if (!isMissingTopic(error)) return error;
  return new KafkaError(
    error.errorName,
    `Topic ${topic} does not exist. Call queue.setup() first.`,
  );
}
