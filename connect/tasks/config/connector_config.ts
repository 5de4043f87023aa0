/** The config keys that all source and sink connectors have. */
import { CONNECT_TOPICS } from "../../../config/internal_topics.ts";
import { topicNameProblem } from "../../../protocol/topic_name.ts";
import {
  checkConfig,
  type ConfigDef,
  type ConfigProblem,
  customKey,
  InvalidValue,
  key,
  parseConfig,
  parseList,
  type RawConfig,
} from "../../config/config_def.ts";
import { JavaPattern } from "../../config/java_pattern.ts";
import { checkOverrides } from "./client_overrides.ts";
import { topicCreationKeys } from "./topic_creation.ts";

const JSON_CONVERTER = "org.apache.kafka.connect.json.JsonConverter";

/** The class of each converter that the config does not name. */
export const DEFAULT_CONVERTERS = {
  key: JSON_CONVERTER,
  value: JSON_CONVERTER,
  header: "org.apache.kafka.connect.storage.SimpleHeaderConverter",
} as const;

/** Each task holds connections and buffers in its worker process. */
export const TASKS_MAX = 256;

const COMMON = { group: "Common" } as const;
const ERRORS = { group: "Error Handling", importance: "MEDIUM" } as const;
const EXACTLY_ONCE = { group: "Exactly Once Support", importance: "MEDIUM" } as const;

function parseName(text: string): string {
  if (text === "") throw new InvalidValue("String may not be empty");
  if (/\p{Cc}/u.test(text)) throw new InvalidValue("String may not contain control sequences");
  return text;
}

function parseTopic(text: string): string {
  const problem = topicNameProblem(text);
  if (problem !== null) throw new InvalidValue(`Invalid topic name: ${problem}`);
  return text;
}

function parseDeadLetterTopic(text: string): string {
  if (CONNECT_TOPICS.includes(text)) throw new InvalidValue("It is internal to Kafka Connect.");
  return parseTopic(text);
}

function aliasesKey(group: string, doc: string) {
  return customKey("LIST", { group, doc, default: "", importance: "LOW" }, (text) => {
    const aliases = parseList(text);
    if (new Set(aliases).size < aliases.length) throw new InvalidValue("Duplicate alias provided.");
    return aliases;
  });
}

function converterKey(part: keyof typeof DEFAULT_CONVERTERS) {
  const doc = `The converter for record ${part}s (default: ${DEFAULT_CONVERTERS[part]}).`;
  return customKey("CLASS", { ...COMMON, doc, default: null, importance: "LOW" }, String);
}

function versionKey(plugin: string) {
  const doc = `Ignored, because only one version of the ${plugin} is installed.`;
  return key.string({ ...COMMON, doc, default: null, importance: "LOW" });
}

export const COMMON_CONFIG = {
  "name": customKey(
    "STRING",
    { ...COMMON, importance: "HIGH", doc: "The unique name of the connector." },
    parseName,
  ),
  "connector.class": key.string({
    ...COMMON,
    importance: "HIGH",
    doc: "The connector's class name, or its simple name with or without `Connector`.",
  }),
  "connector.plugin.version": versionKey("connector"),
  "tasks.max": key.int({
    ...COMMON,
    importance: "HIGH",
    default: "1",
    min: 1,
    max: TASKS_MAX,
    doc: "The maximum number of tasks.",
  }),
  "tasks.max.enforce": key.boolean({
    ...COMMON,
    importance: "LOW",
    default: "true",
    doc: "Ignored, because a connector never has more than `tasks.max` tasks.",
  }),
  "key.converter": converterKey("key"),
  "key.converter.plugin.version": versionKey("key converter"),
  "value.converter": converterKey("value"),
  "value.converter.plugin.version": versionKey("value converter"),
  "header.converter": converterKey("header"),
  "header.converter.plugin.version": versionKey("header converter"),
  "transforms": aliasesKey("Transforms", "The aliases of the transforms to apply, in order."),
  "predicates": aliasesKey("Predicates", "The aliases of the predicates that transforms use."),
  "config.action.reload": key.oneOf(["none", "restart"], {
    ...COMMON,
    importance: "LOW",
    default: "restart",
    doc: "Ignored. Config providers are read whenever a task starts.",
  }),
  "errors.retry.timeout": key.long({
    ...ERRORS,
    default: "0",
    doc: "How long to retry a converter or transform after a retriable error, in milliseconds. " +
      "Use -1 for no limit.",
  }),
  "errors.retry.delay.max.ms": key.long({
    ...ERRORS,
    default: "60000",
    min: 0,
    doc: "The maximum backoff between retries, in milliseconds.",
  }),
  "errors.tolerance": key.oneOf(["none", "all"], {
    ...ERRORS,
    default: "none",
    doc: "With `none`, a bad record fails the task. With `all`, it is skipped.",
  }),
  "errors.log.enable": key.boolean({
    ...ERRORS,
    default: "false",
    doc: "Whether to log every bad record. Otherwise, skipped records are logged as a total.",
  }),
  "errors.log.include.messages": key.boolean({
    ...ERRORS,
    default: "false",
    doc:
      "Whether the log entry of a bad record includes its topic, partition, offset and timestamp.",
  }),
} satisfies ConfigDef;

export const SOURCE_CONFIG = {
  ...COMMON_CONFIG,
  "topic.creation.groups": aliasesKey(
    "Topic Creation",
    "The aliases of the rules for creating topics, in order of precedence.",
  ),
  "exactly.once.support": key.oneOf(["requested", "required"], {
    ...EXACTLY_ONCE,
    default: "requested",
    doc: "With either value, records and offsets are committed in one transaction.",
  }),
  "transaction.boundary": key.oneOf(["poll", "interval"], {
    ...EXACTLY_ONCE,
    default: "poll",
    doc: "With `poll`, records are committed within 100 ms. With `interval`, they are committed " +
      "every `transaction.boundary.interval.ms`, or earlier if the buffer is full.",
  }),
  "transaction.boundary.interval.ms": key.long({
    ...EXACTLY_ONCE,
    importance: "LOW",
    default: null,
    min: 0,
    doc: "The commit interval for `transaction.boundary=interval`, in milliseconds.",
  }),
  "offsets.storage.topic": {
    ...key.unsupported("Remove it: all source offsets are stored in one internal topic."),
    group: "offsets.topic",
  },
} satisfies ConfigDef;

export const SINK_CONFIG = {
  ...COMMON_CONFIG,
  "topics": customKey(
    "LIST",
    { ...COMMON, importance: "HIGH", default: "", doc: "The topics to consume." },
    (text) => [...new Set(parseList(text))].map(parseTopic),
  ),
  "topics.regex": customKey("STRING", {
    ...COMMON,
    importance: "HIGH",
    default: "",
    doc: "A regular expression that matches the whole names of the topics to consume.",
  }, (text) => text === "" ? null : new JavaPattern(text)),
  "errors.deadletterqueue.topic.name": customKey("STRING", {
    ...ERRORS,
    default: "",
    doc: "The dead-letter topic for bad records. It is created if it does not exist.",
  }, (text) => text === "" ? null : parseDeadLetterTopic(text)),
  "errors.deadletterqueue.topic.replication.factor": key.short({
    ...ERRORS,
    default: null,
    doc: "The replication factor of a new dead-letter topic (default: 3, or the number of " +
      "brokers if that is lower).",
  }),
  "errors.deadletterqueue.context.headers.enable": key.boolean({
    ...ERRORS,
    default: "false",
    doc: "Whether to add `__connect.errors.*` headers to dead letters.",
  }),
} satisfies ConfigDef;

/** The keys that each transform has besides `type` and its plugin's own, after `transforms.ALIAS.`. */
export const TRANSFORM_CONFIG = {
  "predicate": key.string({
    default: null,
    importance: "MEDIUM",
    doc: "The alias of a predicate. The transform applies only to the records that match it.",
  }),
  "negate": key.boolean({
    default: "false",
    importance: "MEDIUM",
    doc: "Whether to negate the predicate.",
  }),
} satisfies ConfigDef;

/** Returns the common keys of a connector, including the `topic.creation.*` keys that its config implies. */
export function connectorKeys(type: "source" | "sink", config: RawConfig): ConfigDef {
  return type === "sink" ? SINK_CONFIG : { ...SOURCE_CONFIG, ...topicCreationKeys(config) };
}

/** Checks the common keys, their combinations and the client overrides. It checks no plugin's keys. */
export function checkConnectorConfig(type: "source" | "sink", config: RawConfig): ConfigProblem[] {
  const problems = checkConfig(connectorKeys(type, config), config);
  if (type === "sink") problems.push(...checkSinkTopics(config));
  return [...problems, ...checkOverrides(config)];
}

function checkSinkTopics(config: RawConfig): ConfigProblem[] {
  const DEAD_LETTERS = "errors.deadletterqueue.topic.name";
  const { topics, "topics.regex": regex, [DEAD_LETTERS]: name } = SINK_CONFIG;
  const keys = { topics, "topics.regex": regex, [DEAD_LETTERS]: name };
  if (checkConfig(keys, config).length > 0) return [];
  const { topics: list, "topics.regex": pattern, [DEAD_LETTERS]: topic } = parseConfig(
    keys,
    config,
  );
  const errors = (message: string, ...keys: string[]): ConfigProblem[] =>
    keys.map((key) => ({ key, severity: "error", message }));
  if ((list.length > 0) === (pattern !== null)) {
    const message = pattern === null
      ? "Must configure one of topics or topics.regex"
      : "topics and topics.regex are mutually exclusive options, but both are set.";
    return errors(message, "topics", "topics.regex");
  }
  if (topic === null) return [];
  if (list.includes(topic)) {
    return errors(
      `The DLQ topic '${topic}' may not be included in the list of topics ` +
        `('topics=[${list.join(", ")}]') consumed by the connector`,
      "topics",
    );
  }
  if (!pattern?.matches(topic)) return [];
  return errors(
    `The DLQ topic '${topic}' may not be matched by the regex for the topics ` +
      `('topics.regex=${config["topics.regex"]}') consumed by the connector`,
    "topics.regex",
  );
}
