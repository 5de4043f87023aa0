/** Finds the tables whose records may share a topic. Replacing one's rows would delete those of the others. */
import type { RawConfig } from "../../../../config/config_def.ts";
import type { ConnectRecord } from "../../../../data/record.ts";
import type { PluginContext } from "../../../../plugins/plugin.ts";
import { regexRouter } from "../../../../transforms/kafka/routing.ts";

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

/** Maps a table's topic to its name after the transforms. If that is unknown, all topics get the same result. */
export function compileDestination(
  config: RawConfig,
  context: PluginContext,
): (topic: string) => string {
  const aliases = (config.transforms ?? "").split(",").map((alias) => alias.trim()).filter(Boolean);
  const routes = aliases.map((alias): (topic: string) => string => {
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
  return (topic) => routes.reduce((name, route) => route(name), topic);
}
