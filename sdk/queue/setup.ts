/** Creates a queue's topics and configures its share group. */
import { createTopicIfMissing } from "../../client/admin/create_topic.ts";
import {
  describeInherited,
  inheritConfigs,
  withSupportedConfigs,
} from "../../client/admin/derived_topics.ts";
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { derivedConfigs } from "../../protocol/derived_topic.ts";
import { ErrorCode, errorMessage, KafkaError } from "../../protocol/errors.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { requireKnownOptions } from "../runtime/options.ts";
import type { Configs, SetupOptions } from "./api.d.ts";

const TOPIC_RESOURCE = 2;
const GROUP_RESOURCE = 32;
const SET_OPERATION = 0;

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
  Object.entries(configs).map(([name, value]) => ({ name, value: String(value) }));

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

function hintFor(errorCode: number, reason: string): string {
  const isUnknown = errorCode === ErrorCode.INVALID_CONFIG &&
    /(?:^|: )Unknown .*(?:takhin\.|errors\.deadletterqueue\.)/.test(reason);
  return isUnknown
    ? " (this broker does not support backoffMs, backoffMaxMs or deadLetterTopic)"
    : "";
}

function requireSuccess(
  action: string,
  result: { readonly errorCode: number; readonly errorMessage: string | null },
): void {
  const reason = result.errorMessage || errorMessage(result.errorCode);
  const hint = hintFor(result.errorCode, reason);
  requireNoError(result.errorCode, `Failed to ${action}: ${reason}${hint}`);
}

/** Returns whether the topic was created. */
async function createIfMissing(
  cluster: ClusterClient,
  name: string,
  { partitions, replicationFactor, topicConfigs = {} }: SetupOptions,
): Promise<boolean> {
  const configs = Object.fromEntries(
    entriesOf(topicConfigs).map(({ name, value }) => [name, value]),
  );
  try {
    return await createTopicIfMissing(cluster, name, { partitions, replicationFactor, configs });
  } catch (error) {
    if (error instanceof KafkaError) error.message += hintFor(error.code, error.message);
    throw error;
  }
}

function setConfigs(
  cluster: ClusterClient,
  resourceType: number,
  resourceName: string,
  configs: Configs,
): Promise<void> {
  const changes = entriesOf(configs).map((each) => ({ ...each, configOperation: SET_OPERATION }));
  return cluster.withRetries(async () => {
    const { responses: [result] } = await cluster.request(IncrementalAlterConfigs, {
      resources: [{ resourceType, resourceName, configs: changes }],
    });
    const kind = resourceType === GROUP_RESOURCE ? "group" : "topic";
    requireSuccess(`configure ${kind} ${resourceName}`, result);
  });
}

/**
 * Brokers apply a config some time after the controller has stored it. A leader that has not applied this one
 * would start the group at the end of the topic, and skip the existing jobs.
 */
function awaitOffsetReset(cluster: ClusterClient, group: string, expected: string): Promise<void> {
  const resources = [{
    resourceType: GROUP_RESOURCE,
    resourceName: group,
    configurationKeys: [OFFSET_RESET],
  }];
  return cluster.withRetries(async () => {
    for (const node of await cluster.nodes()) {
      const { results: [result] } = await cluster.sendToNode(node, DescribeConfigs, { resources });
      requireSuccess(`describe the configs of group ${group}`, result);
      if (result.configs.find(({ name }) => name === OFFSET_RESET)?.value === expected) continue;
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
  const requested = entriesOf(sourceConfigs).map((
    { name, value },
  ) => [name, value.trim().toLowerCase()]);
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
  await setConfigs(cluster, TOPIC_RESOURCE, name, DEAD_LETTER_CONSENT);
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
  await setConfigs(cluster, GROUP_RESOURCE, group, configs);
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
