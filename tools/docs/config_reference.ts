/** Generates the tables of `docs/reference/configuration.md`: all keys that have an effect. */
import { BROKER_CONFIGS, CLUSTER_DEFAULTS } from "../../config/broker/mod.ts";
import { CLIENT_METRICS_CONFIGS } from "../../config/client_metrics_config.ts";
import { type ConfigKey, type ConfigKeys, REQUIRED } from "../../config/define.ts";
import { GROUP_CONFIGS } from "../../config/group_configs.ts";
import {
  TOPIC_CONFIGS,
  TOPIC_SYNONYMS,
  type TopicConfigName,
} from "../../config/topic/topic_configs.ts";
import { needsRestart } from "../../config/startup_keys.ts";
import { CATEGORIES, findCategory } from "./config_categories.ts";
import { code, escapeText, type Section, sectionsWithContents, table } from "./markdown.ts";

type Entry = readonly [name: string, key: ConfigKey];

/** Returns the keys that have an effect, sorted by name. */
function implemented(keys: ConfigKeys): Entry[] {
  return Object.entries(keys)
    .filter(([, { unused }]) => unused === undefined)
    .sort(([a], [b]) => a < b ? -1 : 1);
}

/** More columns would not fit the site, because keys are long. */
const HEADER = ["Key (type)", "Default", "Description"];

function formatDefault({ default: value }: ConfigKey): string {
  if (value === null || value === REQUIRED) return "–";
  if (value === "") return "empty";
  // One span per element lets a long list wrap, instead of widening the column.
  return value.split(",").map(code).join(", ");
}

function row([name, key]: Entry, note = "", value = formatDefault(key)): string[] {
  return [`${code(name)} (${key.type})`, value, `${escapeText(key.doc)} ${note}`.trimEnd()];
}

function brokerRow([name, key]: Entry): string[] {
  const inCluster = CLUSTER_DEFAULTS.get(name) ?? key.default;
  const value = formatDefault(key) +
    (inCluster === key.default ? "" : ` (cluster: ${code(String(inCluster))})`);
  const isDynamic = (key.update ?? "read-only") !== "read-only" && !needsRestart(name);
  return row([name, key], isDynamic ? `Dynamic: ${key.update}.` : "", value);
}

function topicRow([name, key]: Entry): string[] {
  const synonyms = TOPIC_SYNONYMS[name as TopicConfigName] ?? [];
  const brokerKeys = synonyms.map((synonym) => code(synonym.name)).join(", ");
  return row([name, key], brokerKeys === "" ? "" : `Inherits ${brokerKeys}.`);
}

function plainTable(keys: ConfigKeys): string {
  return table(HEADER, implemented(keys).map((entry) => row(entry)));
}

function brokerSections(): Section[] {
  const byCategory = Map.groupBy(implemented(BROKER_CONFIGS), ([name]) => findCategory(name));
  return CATEGORIES.map((category) => ({
    title: category.title,
    body: table(HEADER, byCategory.get(category)!.map(brokerRow)),
  }));
}

export function configReference(): string {
  const topicTable = table(HEADER, implemented(TOPIC_CONFIGS).map(topicRow));
  return sectionsWithContents([
    ...brokerSections(),
    {
      title: "Topic configs",
      body:
        "A topic without its own value inherits the first of the listed broker configs that is set." +
        `\n\n${topicTable}`,
    },
    { title: "Group configs", body: plainTable(GROUP_CONFIGS) },
    { title: "Client metrics configs", body: plainTable(CLIENT_METRICS_CONFIGS) },
  ]);
}
