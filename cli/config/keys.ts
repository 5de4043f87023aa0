/** Environment variable names and spelling suggestions for broker config keys. */
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { closestMatch } from "../../lib/text/spelling.ts";
import { TOPIC_SYNONYMS, type TopicConfigName } from "../../config/topic/topic_configs.ts";

export const ENVIRONMENT_PREFIX = "TAKHIN_";

/** The environment variable for a key, with the escapes of Apache Kafka's Docker image. */
export function environmentName(key: string): string {
  const name = key.startsWith("takhin.") ? key.slice("takhin.".length) : key;
  return ENVIRONMENT_PREFIX +
    name.toUpperCase().replaceAll("_", "__").replaceAll("-", "___").replaceAll(".", "_");
}

/**
 * Returns a hint such as `; did you mean num.partitions?`, or an empty string if no key is similar.
 */
export function suggestion(key: string): string {
  const [, prefix = "", name] = /^(listener\.name\.[^.]+\.)?(.*)$/s.exec(key)!;
  const closest = Object.hasOwn(TOPIC_SYNONYMS, key) && !Object.hasOwn(BROKER_CONFIGS, key)
    ? TOPIC_SYNONYMS[key as TopicConfigName]![0].name
    : closestMatch(name, Object.keys(BROKER_CONFIGS));
  return closest === null ? "" : `; did you mean ${prefix}${closest}?`;
}
