/** Everything that an instance checks and creates before it joins its group. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { describeInherited, type VisibleTopic } from "../../../client/admin/derived_topics.ts";
import { RESTORED_STATE_PREFIX } from "../../../protocol/data/streams_commit.ts";
import type { Logger } from "../api.d.ts";
import { TopologyError } from "../model/errors.ts";
import type { TopologyPlan } from "../model/plan.ts";
import { compareDefinitions } from "./definitions.ts";
import { explainDenied } from "./errors.ts";
import { activeInstances } from "./group_protocol.ts";
import { checkHistory } from "./history.ts";
import {
  createDeadLetterTopic,
  topologySources,
  unknownSourceWarnings,
  updateExisting,
} from "./inheritance.ts";
import {
  createLayout,
  inputTopics,
  internalPartitionCounts,
  type Layout,
  repartitionTopics,
  type TopicInfo,
} from "./layout.ts";
import { alignSizeLimits, withHeadroom } from "./size_limits.ts";
import {
  awaitTopics,
  createInternalTopic,
  CREATION_TIMEOUT_MS,
  describeTopics,
  type InternalTopic,
  readTopicConfigs,
  requireTopics,
  validateInternalTopic,
} from "./topics.ts";
import { stateIdOf, topologyTopic, writeTopologyRecord } from "./topology_record.ts";

/** A failover takes about 10 seconds with Kafka's defaults, and a request to a hung broker times out after 30. */
const OUTAGE_TIMEOUT_MS = 60_000;

export interface PrepareOptions {
  readonly replicationFactor?: number;
  readonly deadLetters?: string;
  readonly acceptChanges?: readonly string[];
  readonly logger: Logger;
}

export interface PreparedApplication extends Layout {
  /**
   * Repeats the checks and records the topology. It must succeed between joining the group and processing, because
   * only then can no instance with another topology be running.
   */
  confirm(): Promise<void>;
}

type Topics = ReadonlyMap<string, TopicInfo>;

function internalTopics(
  plan: TopologyPlan,
  inputs: Topics,
  sources: readonly VisibleTopic[],
): InternalTopic[] {
  const inputCounts = new Map(Array.from(inputs, ([name, { partitions }]) => [name, partitions]));
  const repartitions = new Set(repartitionTopics(plan));
  const windows = plan.subtopologies.flatMap(({ stores }) => stores).filter(({ kind }) =>
    kind === "window"
  );
  const rekeyed = plan.subtopologies.filter(({ sources }) =>
    sources.some(({ topic }) => repartitions.has(topic))
  ).flatMap(({ stores }) => stores);
  const growing = new Set([...repartitions, ...[...windows, ...rekeyed].map(({ topic }) => topic)]);
  return [
    {
      name: topologyTopic(plan.applicationId),
      partitions: 1,
      isCompacted: true,
      sources: topologySources(sources),
    },
    ...Array.from(
      internalPartitionCounts(plan, inputCounts),
      ([name, partitions]) => ({
        name,
        partitions,
        isCompacted: !repartitions.has(name),
        sources: growing.has(name) ? withHeadroom(sources) : sources,
      }),
    ),
  ];
}

async function validateAll(
  cluster: ClusterClient,
  topics: readonly InternalTopic[],
  found: Topics,
  logger: Logger,
): Promise<void> {
  const configs = await readTopicConfigs(cluster, [...found.keys()]);
  for (const topic of topics.filter(({ name }) => found.has(name))) {
    validateInternalTopic(topic, found.get(topic.name)!, configs.get(topic.name)!, logger);
  }
}

async function prepareOutputs(
  cluster: ClusterClient,
  plan: TopologyPlan,
  deadLetters: string | undefined,
): Promise<{ outputs: Topics; newOutputs: string[] }> {
  const sinks = new Set(plan.subtopologies.flatMap(({ sinks }) => sinks.map(({ topic }) => topic)));
  for (const topic of repartitionTopics(plan)) sinks.delete(topic);
  if (deadLetters !== undefined) sinks.add(deadLetters);
  const names = [...sinks];
  const existing = await describeTopics(cluster, names);
  const options = { timeoutMs: CREATION_TIMEOUT_MS, allowAutoTopicCreation: true };
  const found = await awaitTopics(cluster, names, options);
  const fix = "The broker does not create topics automatically, so create it before you start.";
  requireTopics("Output", names, found, fix);
  return { outputs: found, newOutputs: names.filter((name) => !existing.has(name)) };
}

async function createAll(
  cluster: ClusterClient,
  topics: readonly InternalTopic[],
  { replicationFactor, logger }: PrepareOptions,
): Promise<Topics> {
  await Promise.all(topics.map((topic) => createInternalTopic(cluster, topic, replicationFactor)));
  const names = topics.map(({ name }) => name);
  const created = await awaitTopics(cluster, names, { timeoutMs: CREATION_TIMEOUT_MS });
  requireTopics("Internal", names, created, "It was deleted during the start: start again.");
  // Another client may have been first, with other settings.
  await validateAll(cluster, topics, created, logger);
  return created;
}

async function tombstoneRetention(cluster: ClusterClient, names: readonly string[]) {
  const configs = await readTopicConfigs(cluster, [...new Set(names)]);
  // Local state is not reused if the broker does not report the retention.
  return new Map(
    Array.from(configs, ([name, each]) => [name, Number(each["delete.retention.ms"]) || 0]),
  );
}

async function requireUnchanged(cluster: ClusterClient, expected: Topics): Promise<void> {
  const found = await awaitTopics(cluster, [...expected.keys()]);
  for (const [name, { topicId, partitions }] of expected) {
    const current = found.get(name);
    if (current?.topicId !== topicId) {
      throw new TopologyError(`Topic ${name} was deleted while the application was running`);
    }
    if (current.partitions <= partitions) continue;
    throw new TopologyError(
      `Topic ${name} has grown from ${partitions} to ${current.partitions} partitions. Restart all ` +
        "instances. If the topic feeds a store or a repartition topic, call reset() first.",
    );
  }
}

function idsOf(topics: Topics): Record<string, string> {
  return Object.fromEntries(Array.from(topics, ([name, { topicId }]) => [name, topicId]));
}

async function recordTopology(
  cluster: ClusterClient,
  plan: TopologyPlan,
  inputs: Topics,
  internal: Topics,
  acceptChanges: readonly string[],
  stateId: string | undefined,
): Promise<void> {
  const { record, mirroredFrom } = await checkHistory(cluster, plan, acceptChanges);
  const { applicationId, definitions } = plan;
  if (record?.stateId !== stateId && record?.stateId?.startsWith(RESTORED_STATE_PREFIX)) {
    throw new TopologyError(
      "The cluster was restored while the application was running. Restart the application.",
    );
  }
  const isCurrent = record !== null &&
    compareDefinitions(record.definitions, definitions).length === 0 &&
    [...inputs].every(([name, { topicId }]) => record.sources?.[name] === topicId) &&
    [...internal].every(([name, { topicId }]) => record.topics[name] === topicId);
  if (isCurrent) return;
  const earlier = record === null ? [] : [...record.retired, ...Object.keys(record.topics)];
  await writeTopologyRecord(cluster, applicationId, {
    definitions,
    topics: idsOf(internal),
    sources: idsOf(inputs),
    mirroredFrom,
    retired: earlier.filter((name) => !internal.has(name)),
    stateId,
  });
}

async function prepare(
  cluster: ClusterClient,
  plan: TopologyPlan,
  options: PrepareOptions,
): Promise<PreparedApplication> {
  const { acceptChanges = [], deadLetters, logger } = options;
  const inputs = await awaitTopics(cluster, inputTopics(plan));
  requireTopics("Source", inputTopics(plan), inputs, "Create it, or correct the name.");
  const sources = await Promise.all(
    inputTopics(plan).map((name) => describeInherited(cluster, name)),
  );
  const wanted = internalTopics(plan, inputs, sources);
  await activeInstances(cluster, plan.applicationId);
  const { record, warnings } = await checkHistory(cluster, plan, acceptChanges);
  const existing = await describeTopics(cluster, wanted.map(({ name }) => name));
  await validateAll(cluster, wanted, existing, logger);
  // Nothing is created before this point, so a start that fails the checks leaves nothing behind.
  const hasNewDeadLetters = deadLetters !== undefined &&
    await createDeadLetterTopic(cluster, sources, deadLetters, options.replicationFactor);
  const { outputs, newOutputs } = await prepareOutputs(cluster, plan, deadLetters);
  const created = await createAll(
    cluster,
    wanted.filter(({ name }) => !existing.has(name)),
    options,
  );
  const internal = new Map([...existing, ...created]);
  const retention = await tombstoneRetention(cluster, [
    ...internal.keys(),
    ...plan.globalTables.map(({ source }) => source.topic),
  ]);
  const copies = [...created.keys()].filter((name) => name !== topologyTopic(plan.applicationId));
  const updates = wanted.filter(({ name }) => existing.has(name)).map((topic) =>
    updateExisting(cluster, "state", topic.sources, topic.name)
  );
  if (hasNewDeadLetters) copies.push(deadLetters);
  else if (deadLetters !== undefined) {
    updates.push(updateExisting(cluster, "dead-letters", sources, deadLetters));
  }
  const denied = (await Promise.all(updates)).flat();
  const written = [...outputs.keys(), ...internal.keys()].filter((name) =>
    name !== topologyTopic(plan.applicationId)
  );
  denied.push(...await alignSizeLimits(cluster, sources, written, newOutputs));
  const stateId = await stateIdOf(cluster, plan.applicationId, record);
  for (const warning of [...warnings, ...denied, ...unknownSourceWarnings(sources, copies)]) {
    logger.warn(warning);
  }
  return {
    ...createLayout(plan, new Map([...outputs, ...inputs, ...internal]), retention, stateId),
    async confirm() {
      await requireUnchanged(cluster, new Map([...inputs, ...internal]));
      await recordTopology(cluster, plan, inputs, internal, acceptChanges, stateId);
    },
  };
}

/**
 * Checks the plan against the cluster and creates the missing topics. The result keeps using `cluster`.
 * Throws `TopologyError`, `KafkaError` or `ConnectionError`.
 */
export async function prepareApplication(
  cluster: ClusterClient,
  plan: TopologyPlan,
  options: PrepareOptions,
): Promise<PreparedApplication> {
  try {
    // An unreachable cluster is probably a wrong address, which must fail soon. A reachable one may be failing over.
    await cluster.withRetries(() => cluster.nodes());
    return await cluster.withRetries(() => prepare(cluster, plan, options), OUTAGE_TIMEOUT_MS);
  } catch (error) {
    throw explainDenied(error, plan.applicationId);
  }
}
