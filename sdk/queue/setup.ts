/** Creates a queue's topics and configures its share group. */
import {
  alterConfigs,
  type ConfigResource,
  configValues,
  describeConfigs,
  groupResource,
  topicResource,
} from "../../client/admin/configs.ts";
import {
  defaultDeadLetterTopic,
  requireDeadLetterPrefix,
} from "../../client/admin/dead_letter_topic.ts";
import { failedTo, viaBroker } from "../../client/admin/requests.ts";
import { createTopicIfMissing } from "../../client/admin/create_topic.ts";
import {
  describeInherited,
  inheritConfigs,
  withSupportedConfigs,
} from "../../client/admin/derived_topics.ts";
import { type ClusterClient, isRetriableError } from "../../client/cluster.ts";
import { defaultBackoffMsMax } from "../../lib/async/backoff.ts";
import { derivedConfigs, SIZE_LIMIT } from "../../protocol/derived_topic.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { requireKnownOptions } from "../runtime/options.ts";
import type { Configs, SetupOptions } from "./api.d.ts";
import { setUpDelayedTopic } from "./delayed/topic.ts";
import { warnOfOverrides } from "./overridden_options.ts";
import {
  BACKOFF,
  BACKOFF_MAX,
  BACKOFF_MS_DEFAULT,
  DEAD_LETTER_COPY,
  DEAD_LETTER_TOPIC,
  DELIVERY_LIMIT,
  type GroupConfigs,
  guaranteesLetters,
  LOCK_DURATION,
  OFFSET_RESET,
  type QueueName,
  readGroupConfigs,
} from "./policy.ts";
import { withoutConflicts } from "./shared_group.ts";

const DEAD_LETTER_CONSENT = { "errors.deadletterqueue.group.enable": "true" };

/** A dead letter stays until an operator deletes it. */
const DEAD_LETTER_RETENTION = {
  "cleanup.policy": "delete",
  "retention.ms": "-1",
  "retention.bytes": "-1",
};

/** The broker writes dead letters uncompressed, so one can be far larger than the queue's size limit. */
const DEAD_LETTER_BYTES = 16 * 1024 * 1024;

const SETUP_OPTIONS = [
  "deliveryLimit",
  "lockDurationMs",
  "backoffMs",
  "backoffMaxMs",
  "deadLetterTopic",
  "delayedJobs",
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
    [DELIVERY_LIMIT]: options.deliveryLimit,
    [LOCK_DURATION]: options.lockDurationMs,
    [BACKOFF]: options.backoffMs,
    [BACKOFF_MAX]: options.backoffMaxMs,
    [DEAD_LETTER_TOPIC]: deadLetterTopic,
    [DEAD_LETTER_COPY]: deadLetterTopic === undefined ? undefined : true,
    ...options.groupConfigs,
  }).filter(([, value]) => value !== undefined);
  return Object.fromEntries(configs.map(([name, value]) => [name, String(value)]));
}

const HINTS: readonly (readonly [RegExp, string])[] = [
  [/: Unknown .*takhin\.share/, "omit backoffMs and backoffMaxMs, which require Takhin"],
  [/: Unknown .*errors\.deadletterqueue\./, "deadLetterTopic requires Takhin or Apache Kafka 4.4"],
  [/value 1 .*delivery\.count/, "for a single attempt, throw RejectError from the handler"],
  [/create topic \S+takhin-delayed: Auth/, "grant Create, or call setup({ delayedJobs: true })"],
];

export function withHint(error: KafkaError): KafkaError {
  const hint = HINTS.find(([pattern]) => pattern.test(error.message))?.[1];
  return hint ? new KafkaError(error.errorName, `${error.message} (${hint})`) : error;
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
 * Brokers apply a config some time after the controller has stored it. A leader that has not applied them
 * would start the group at the end of the topic, and skip the existing jobs.
 */
function awaitConfigs(
  cluster: ClusterClient,
  group: string,
  keys: readonly string[],
  offsetReset?: string,
): Promise<void> {
  const resources = [groupResource(group)];
  return cluster.withRetries(async () => {
    for (const node of await cluster.nodes()) {
      const [{ error, configs }] = await describeConfigs(viaBroker(cluster, node), resources, {
        keys,
      });
      if (error !== null) throw failedTo(`describe the configs of group ${group}`, error);
      const isReset = offsetReset === undefined ||
        configValues(configs)[OFFSET_RESET] === offsetReset;
      if (isReset && configs.every(({ source }) => source === "group")) continue;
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
  { replicationFactor, topicConfigs: sourceConfigs = {}, deadLetterTopic }: SetupOptions,
  isForBroker: boolean,
): Promise<void> {
  const requested = entriesOf(sourceConfigs)
    .map(([name, value]) => [name, value.trim().toLowerCase()]);
  const sources = [
    await describeInherited(cluster, source, { mayBeMissing: true }),
    { name: source, overrides: Object.fromEntries(requested) },
  ];
  const derived = { ...derivedConfigs("dead-letters", sources) };
  if (isForBroker && deadLetterTopic === undefined) {
    derived[SIZE_LIMIT] = String(Math.max(DEAD_LETTER_BYTES, Number(derived[SIZE_LIMIT] ?? 0)));
  }
  const isCreated = await withSupportedConfigs(
    { ...isForBroker && DEAD_LETTER_CONSENT, ...DEAD_LETTER_RETENTION, ...derived },
    (topicConfigs) =>
      createIfMissing(cluster, name, { partitions: 1, replicationFactor, topicConfigs }),
  );
  if (isCreated) return;
  if (isForBroker) await setConfigs(cluster, topicResource(name), DEAD_LETTER_CONSENT);
  await inheritConfigs(cluster, "dead-letters", sources, name);
}

/** Returns the error of a change that the broker denies or rejects, and throws any other. */
async function rejectionOf(change: Promise<void>): Promise<KafkaError | null> {
  try {
    await change;
    return null;
  } catch (error) {
    if (error instanceof KafkaError && !isRetriableError(error)) return error;
    throw error;
  }
}

/** Adds the delivery in which a worker writes the dead letter, unless the limit is at the broker's maximum. */
async function reserveDelivery(
  cluster: ClusterClient,
  group: string,
  attempts: number,
  warn?: (message: string) => void,
): Promise<void> {
  try {
    await setConfigs(cluster, groupResource(group), { [DELIVERY_LIMIT]: attempts + 1 });
  } catch (error) {
    if (codeOf(error) !== ErrorCode.INVALID_CONFIG) throw error;
    const fix = "Lower deliveryLimit, or raise the broker's group.share.max.delivery.count.limit";
    warn?.(`Group ${group} allows ${attempts - 1} attempts, plus one for the dead letter. ${fix}.`);
  }
}

/** Reads the configs immediately before the change, so that it does not undo a concurrent `setup()`. */
async function setMissing(cluster: ClusterClient, group: string, defaults: Configs): Promise<void> {
  const current = await readGroupConfigs(cluster, group);
  const missing = entriesOf(defaults)
    .filter(([name]) => current !== null && name in current.values && !(name in current.overrides));
  if (missing.length === 0) return;
  const configs = Object.fromEntries(missing);
  await setConfigs(cluster, groupResource(group), configs);
  await awaitConfigs(cluster, group, Object.keys(configs));
}

/**
 * Gives a group the defaults that it lacks. A principal that may not do so can still use the queue, so this
 * returns a warning instead of throwing.
 */
export async function applyDefaults(
  cluster: ClusterClient,
  { topic, group }: QueueName,
  { values, overrides }: GroupConfigs,
  options: SetupOptions = {},
): Promise<string | null> {
  const isForBroker = DEAD_LETTER_TOPIC in values;
  const name = defaultDeadLetterTopic(group);
  const setUpGroup = async () => {
    if (!guaranteesLetters(values) && DELIVERY_LIMIT in values && !(DELIVERY_LIMIT in overrides)) {
      await reserveDelivery(cluster, group, Number(values[DELIVERY_LIMIT]));
    }
    await setMissing(cluster, group, { [OFFSET_RESET]: "earliest", [BACKOFF]: BACKOFF_MS_DEFAULT });
  };
  const setUpLetters = async () => {
    if (!(DEAD_LETTER_TOPIC in overrides)) {
      await setUpDeadLetters(cluster, name, topic, options, isForBroker);
      if (isForBroker) await requireDeadLetterPrefix(cluster, name);
    }
    await setMissing(cluster, group, { [DEAD_LETTER_TOPIC]: name, [DEAD_LETTER_COPY]: true });
  };
  const groupError = await rejectionOf(setUpGroup());
  const error = await rejectionOf(setUpLetters()) ?? groupError;
  if (error === null) return null;
  return `Queue ${topic} lacks its default backoff or dead-letter topic, so failed jobs can block it. Call ` +
    `setup() with a deadLetterTopic, or with Create and Write permission on topic ${name}. ${error.message}`;
}

/** The topic is created last, so that a running worker cannot fetch from it with the old configs. */
export async function setUpQueue(
  cluster: ClusterClient,
  queue: QueueName,
  options: SetupOptions,
  warn: (message: string) => void,
): Promise<void> {
  requireKnownOptions("setup()", options, SETUP_OPTIONS);
  const { topic, group } = queue;
  // Without permission to read the configs, a later step fails and names it.
  const current = await readGroupConfigs(cluster, group) ?? { values: {}, overrides: {} };
  const lacksDeadLetters = OFFSET_RESET in current.values && !(DEAD_LETTER_TOPIC in current.values);
  const reservesDelivery = OFFSET_RESET in current.values && !guaranteesLetters(current.values);
  const isImplied = lacksDeadLetters && options.deadLetterTopic === defaultDeadLetterTopic(group);
  const requested = groupConfigsOf(
    isImplied ? { ...options, deadLetterTopic: undefined } : options,
  );
  const configs = await withoutConflicts(
    cluster,
    queue,
    current,
    requested,
    warn,
    options.groupConfigs,
  );
  // Older brokers do not derive the default maximum, so it is stored, and follows the backoff.
  const [oldMax, newMax] = [current.values, { ...current.values, ...configs }]
    .map((each) => String(defaultBackoffMsMax(Number(each[BACKOFF]) || 0)));
  const isMaximumChosen = BACKOFF_MAX in configs ||
    (current.overrides[BACKOFF_MAX] ?? oldMax) !== oldMax;
  const isStale = (current.values[BACKOFF_MAX] ?? newMax) !== newMax;
  if (isStale && !isMaximumChosen) configs[BACKOFF_MAX] = newMax;
  const letterTopic = configs[DEAD_LETTER_TOPIC];
  if (letterTopic && letterTopic !== current.overrides[DEAD_LETTER_TOPIC]) {
    await requireDeadLetterPrefix(cluster, letterTopic);
  }
  if (options.deadLetterTopic !== undefined && DEAD_LETTER_TOPIC in configs) {
    await setUpDeadLetters(cluster, options.deadLetterTopic, topic, options, true);
  }
  if (reservesDelivery && DELIVERY_LIMIT in configs) {
    const attempts = Number(configs[DELIVERY_LIMIT]);
    // Lowering the limit even briefly could discard a job.
    if (Number(current.overrides[DELIVERY_LIMIT]) === attempts + 1) delete configs[DELIVERY_LIMIT];
  }
  await setConfigs(cluster, groupResource(group), configs);
  if (reservesDelivery && DELIVERY_LIMIT in configs) {
    await reserveDelivery(cluster, group, Number(configs[DELIVERY_LIMIT]), warn);
  }
  await awaitConfigs(cluster, group, Object.keys(configs), configs[OFFSET_RESET]);
  const overrides = { ...current.overrides, ...configs };
  const warning = await applyDefaults(cluster, queue, { ...current, overrides }, options);
  if (warning !== null) warn(warning);
  await createIfMissing(cluster, topic, options);
  if (options.delayedJobs) await setUpDelayedTopic(cluster, topic);
  const values = { ...current.values, [BACKOFF]: BACKOFF_MS_DEFAULT, ...overrides };
  await warnOfOverrides(cluster, topic, options, { group: values, isMaximumChosen }, warn);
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
