/** The two connector classes of the PostgreSQL sink, which differ only in their config keys. */
import type { ConfigDef, ConfigProblem, RawConfig } from "../../../config/config_def.ts";
import { ConfigError, FatalError, RetriableError } from "../../../data/errors.ts";
import type { PluginContext, SinkConnector } from "../../../plugins/plugin.ts";
import {
  CONFLUENT_DRIVER_KEYS,
  CONFLUENT_KEYS,
  confluentSettings,
} from "./config/confluent_keys.ts";
import { DEBEZIUM_DRIVER_KEYS, DEBEZIUM_KEYS, debeziumSettings } from "./config/debezium_keys.ts";
import type { SinkSettings } from "./config/settings.ts";
import { connect, PostgresSinkTask } from "./sink_task.ts";

const VALIDATION_TIMEOUT_MS = 5_000;

/** As with the Java sinks, a connector can be created before its database is ready. */
async function checkConnection(
  settings: SinkSettings,
  context: PluginContext,
): Promise<ConfigProblem[]> {
  const timeouts = {
    connectTimeoutMs: VALIDATION_TIMEOUT_MS,
    queryTimeoutMs: VALIDATION_TIMEOUT_MS,
  };
  const connection = { ...settings.connection, ...timeouts };
  try {
    await (await connect({ ...settings, connection }, context)).close();
    return [];
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    if (!(error instanceof FatalError || error instanceof RetriableError)) throw error;
    return [{ key: "connection.url", severity: "warning", message: error.message }];
  }
}

function sinkConnector(
  keys: ConfigDef,
  dynamicKeys: RegExp,
  parse: (config: RawConfig) => SinkSettings,
): SinkConnector {
  return {
    type: "sink",
    config: keys,
    dynamicKeys,
    async validate(config, context) {
      try {
        return await checkConnection(parse(config), context);
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error;
        return [{ key: error.key, severity: "error", message: error.message }];
      }
    },
    open: async (config, context) => await PostgresSinkTask.open(parse(config), context),
  };
}

export const debeziumSink: SinkConnector = sinkConnector(
  DEBEZIUM_KEYS,
  DEBEZIUM_DRIVER_KEYS,
  debeziumSettings,
);
export const confluentSink: SinkConnector = sinkConnector(
  CONFLUENT_KEYS,
  CONFLUENT_DRIVER_KEYS,
  confluentSettings,
);
