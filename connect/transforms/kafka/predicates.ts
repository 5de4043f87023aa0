/** Kafka's predicates, which select the records that a transformation applies to. */
import { customKey, parseConfig } from "../../config/config_def.ts";
import { JavaPattern } from "../../config/java_pattern.ts";
import type { PredicatePlugin } from "../../plugins/plugin.ts";
import { nonEmpty } from "../definition.ts";

const HEADER_CONFIG = {
  name: customKey("STRING", { doc: "Name of the header that a record must have." }, nonEmpty),
};

const TOPIC_CONFIG = {
  pattern: customKey(
    "STRING",
    { doc: "Java regular expression that the whole topic name must match." },
    (text) => new JavaPattern(nonEmpty(text)),
  ),
};

export const hasHeaderKey: PredicatePlugin = {
  type: "predicate",
  config: HEADER_CONFIG,
  create(config) {
    const { name } = parseConfig(HEADER_CONFIG, config);
    return ({ headers }) => headers.some((header) => header.key === name);
  },
};

export const recordIsTombstone: PredicatePlugin = {
  type: "predicate",
  config: {},
  create: () => ({ value }) => value === null,
};

export const topicNameMatches: PredicatePlugin = {
  type: "predicate",
  config: TOPIC_CONFIG,
  create(config) {
    const { pattern } = parseConfig(TOPIC_CONFIG, config);
    return ({ topic }) => pattern.matches(topic);
  },
};
