/** The `topic.creation.*` keys, which specify how a source connector creates its topics (KIP-158). */
import type { TopicSettings } from "../../../client/admin/create_topic.ts";
import {
  type ConfigDef,
  type ConfigKey,
  customKey,
  InvalidValue,
  key,
  type KeyOptions,
  parseConfig,
  type RawConfig,
  withoutPrefix,
} from "../../config/config_def.ts";
import { JavaPattern } from "../../config/java_pattern.ts";

const PREFIX = "topic.creation.";
const DEFAULT_GROUP = "default";

function patternsKey(options: KeyOptions) {
  const list = key.list({ doc: options.doc });
  return customKey(
    "LIST",
    options,
    (text) => list.parse(text).map((each) => new JavaPattern(each)),
  );
}

function countKey(type: "int" | "short", options: KeyOptions, noun: string): ConfigKey<number> {
  const integer = key[type](options);
  const parse = (text: string) => {
    const count = integer.parse(text);
    if (count >= 1 || count === -1) return count;
    throw new InvalidValue(`${noun} must be positive, or -1 to use the broker's default`);
  };
  return { ...integer, parse };
}

/** The counts are required in the default group, and the other groups inherit them. */
function groupKeys(alias: string, config: RawConfig) {
  const isDefault = alias === DEFAULT_GROUP;
  const group = isDefault ? alias : `Topic Creation: ${alias}`;
  const options = (doc: string, fallback: string | undefined): KeyOptions => (
    { group, doc, importance: "LOW", default: fallback }
  );
  const inherited = (name: string) =>
    isDefault ? undefined : config[`${PREFIX}${DEFAULT_GROUP}.${name}`] ?? "-1";
  return {
    "include": patternsKey(options("Patterns of the group's topics.", isDefault ? ".*" : "")),
    "exclude": patternsKey(options("Patterns of the topics to exclude from the group.", "")),
    "replication.factor": countKey(
      "short",
      options("The replication factor of new topics.", inherited("replication.factor")),
      "Replication factor",
    ),
    "partitions": countKey(
      "int",
      options("The partition count of new topics.", inherited("partitions")),
      "Number of partitions",
    ),
  };
}

/** Returns the groups in order of precedence, or none if the config has no `topic.creation.*` key. */
function groupAliases(config: RawConfig): string[] {
  if (!Object.keys(config).some((name) => name.startsWith(PREFIX))) return [];
  const aliases = (config[`${PREFIX}groups`] ?? "").split(",").map((alias) => alias.trim());
  return [...aliases.filter((alias) => alias !== "" && alias !== DEFAULT_GROUP), DEFAULT_GROUP];
}

export function topicCreationKeys(config: RawConfig): ConfigDef {
  return Object.fromEntries(
    groupAliases(config).flatMap((alias) =>
      Object.entries(groupKeys(alias, config))
        .map(([name, definition]) => [`${PREFIX}${alias}.${name}`, definition])
    ),
  );
}

/**
 * Returns a function that gives the settings for a topic, or null if the config leaves topic creation to the
 * broker. The config must be valid.
 */
export function topicCreationRules(config: RawConfig): (topic: string) => TopicSettings | null {
  const groups = groupAliases(config).map((alias) => {
    const keys = groupKeys(alias, config);
    const own = withoutPrefix(config, `${PREFIX}${alias}.`);
    const { include, exclude, partitions, "replication.factor": factor } = parseConfig(keys, own);
    const configs = Object.entries(own).filter(([name]) => !Object.hasOwn(keys, name));
    const contains = (topic: string) =>
      alias === DEFAULT_GROUP ||
      (include.some((each) => each.matches(topic)) && !exclude.some((each) => each.matches(topic)));
    const settings = {
      partitions,
      replicationFactor: factor,
      configs: Object.fromEntries(configs),
    };
    return { contains, settings };
  });
  return (topic) => groups.find(({ contains }) => contains(topic))?.settings ?? null;
}
