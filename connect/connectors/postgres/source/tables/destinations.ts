/** Finds the tables whose records may share a topic. Replacing one's rows would delete those of the others. */
import type { RawConfig } from "../../../../config/config_def.ts";
import type { ConnectRecord } from "../../../../data/record.ts";
import type { PluginContext } from "../../../../plugins/plugin.ts";
import { regexRouter } from "../../../../transforms/kafka/routing.ts";
import type { SourceConfig, TableName } from "../config/source_config.ts";
import { tableTopic } from "../events/topics.ts";

/** The transforms that never give the records of two topics the same topic, unless `route.by.field` is set. */
const SEPARATING =
  /^(?:org\.apache\.kafka\.connect\.transforms\.|io\.debezium\.transforms\.)?(?!.*(?:Router|Topic))[\w$]+$/;
const NO_RECORD = {
  partition: null,
  keySchema: null,
  key: null,
  valueSchema: null,
  value: null,
  timestamp: null,
  headers: [],
  origin: null,
};

function aliasesOf(config: RawConfig): string[] {
  return (config.transforms ?? "").split(",").map((alias) => alias.trim()).filter(Boolean);
}

/** Whether consumers are meant to retain the rows that the tables no longer have. */
export function retainsRemovedRows({ raw, "skipped.operations": skipped }: SourceConfig): boolean {
  return skipped.has("d") ||
    aliasesOf(raw).some((alias) => raw[`transforms.${alias}.type`]?.includes("EventRouter"));
}

/** Maps a table to its topic after the transforms. If that is unknown, all tables get the same result. */
export function compileDestination(
  source: SourceConfig,
  context: PluginContext,
): (table: TableName) => string {
  const config = source.raw;
  const routes = aliasesOf(config).map((alias): (topic: string) => string => {
    const setting = (key: string): string | undefined => config[`transforms.${alias}.${key}`];
    const type = setting("type")?.trim() ?? "";
    if (SEPARATING.test(type) && !setting("route.by.field")) return (topic) => topic;
    if (!/(?:Regex|ByLogicalTable|ToLogicalTopic)Router$/.test(type) || setting("predicate")) {
      return () => "";
    }
    const prefix = type.endsWith("RegexRouter") ? "" : "topic.";
    const router = regexRouter.create(
      { regex: setting(`${prefix}regex`)!, replacement: setting(`${prefix}replacement`)! },
      context,
    );
    return (topic) => (router.apply({ ...NO_RECORD, topic }) as ConnectRecord).topic;
  });
  return (table) => routes.reduce((name, route) => route(name), tableTopic(source, table));
}
