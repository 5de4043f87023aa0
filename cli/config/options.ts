/** The options that provide a node's configuration. */
import { checkNodeConfig } from "../../broker/configs/node_config.ts";
import { checkDefaultStore } from "../../server/default_store.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import type { Arguments, Options } from "../../lib/text/args.ts";
import { keyValue, noArguments } from "../command.ts";
import { collectContainerConfig } from "../container/config.ts";
import { IMAGE_CONFIG_FILE, ImageFiles, isContainer } from "../container/image.ts";
import { collectConfig, configValues, type RawConfig, withOrigin } from "./sources.ts";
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

/**
 * Collects the values from the arguments, environment and file, and prints warnings to standard
 * error. `defaultFile` applies without `--config`. Throws `ConfigError` or `ArgumentError`.
 */
export function loadRawConfig(
  args: Arguments,
  defaultFile = imageConfigFile(),
  onFileRead?: (path: string) => void,
): RawConfig {
  noArguments(args, "; use --config to specify a configuration file");
  const environment = Deno.env.toObject();
  return (isContainer(environment) ? collectContainerConfig : collectConfig)({
    file: args.text("config") ?? defaultFile ?? undefined,
    settings: args.texts("set").map((text) => keyValue(text, "set")),
    environment,
    warn: printError,
    onFileRead,
  });
}

/** In a container, commands that inspect the node read the file that its default command reads. */
function imageConfigFile(): string | null {
  const isPresent = isContainer(Deno.env.toObject()) && new ImageFiles().exists(IMAGE_CONFIG_FILE);
  return isPresent ? IMAGE_CONFIG_FILE : null;
}

/** Like `loadRawConfig`, but returns the values without their origins. */
export function configFrom(args: Arguments): Record<string, string> {
  return configValues(loadRawConfig(args));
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
