/** The options that provide a node's configuration. */
import { checkNodeConfig } from "../../broker/configs/node_config.ts";
import { checkDefaultStore } from "../../server/default_store.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import type { Arguments, Options } from "../../lib/text/args.ts";
import { keyValue, noArguments } from "../command.ts";
import { isContainer } from "../container/image.ts";
import { type ConfigSources, configValues, type RawConfig, withOrigin } from "./sources.ts";
import { checkKafkaVariables } from "./kafka_variables.ts";
import { printError } from "../format/output.ts";

export const CONFIG_OPTIONS = {
  config: {
    value: "FILE",
    letter: "c",
    summary: "Configuration file in YAML or Kafka .properties format",
  },
  set: {
    value: "KEY=VALUE",
    letter: "s",
    repeated: true,
    summary: "Set a config, overriding file and environment",
  },
} as const satisfies Options;

/** Returns the sources that the arguments specify. Throws `ArgumentError`. */
export function configSources(args: Arguments): ConfigSources {
  noArguments(args, "; use --config to specify a configuration file");
  return {
    file: args.text("config"),
    settings: args.texts("set").map((text) => keyValue(text, "set")),
    environment: Deno.env.toObject(),
    warn: printError,
  };
}

/**
 * Validates that a node can start with the configuration. Throws `ConfigError` with the origin of
 * the invalid value.
 */
export function validateNodeConfig(
  rawConfig: RawConfig,
  addedListeners: readonly string[] = [],
): BrokerConfig {
  try {
    const environment = Deno.env.toObject();
    if (!isContainer(environment)) {
      const config = new BrokerConfig(new Map(Object.entries(configValues(rawConfig))));
      checkKafkaVariables(environment, config, printError);
    }
    const { config } = checkNodeConfig(configValues(rawConfig), addedListeners);
    const warning = checkDefaultStore(config, isContainer(environment));
    if (warning !== null) printError(warning);
    return config;
  } catch (error) {
    throw locateError(error, rawConfig);
  }
}

/** Adds the origin of the invalid value to a `ConfigError`. */
export function locateError(error: unknown, rawConfig: RawConfig): unknown {
  const origin = error instanceof ConfigError ? rawConfig.get(error.key)?.origin : undefined;
  return origin === undefined ? error : withOrigin(origin, error as ConfigError);
}
