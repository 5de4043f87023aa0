/** Loads a node's configuration for the commands that inspect it or its data. */
import type { Arguments } from "../../lib/text/args.ts";
import { collectContainerConfig } from "../container/config.ts";
import { IMAGE_CONFIG_FILE, ImageFiles, isContainer } from "../container/image.ts";
import { printError } from "../format/output.ts";
import { collectConfig } from "./file_source.ts";
import { configSources } from "./options.ts";
import { configValues, type RawConfig } from "./sources.ts";

/**
 * Collects the values from the arguments, environment and file, and by default prints warnings to
 * standard error. Throws `ConfigError` or `ArgumentError`.
 */
export function loadRawConfig(args: Arguments, warn = printError): RawConfig {
  const sources = { ...configSources(args), warn };
  const collect = isContainer(sources.environment) ? collectContainerConfig : collectConfig;
  return collect({ ...sources, file: sources.file ?? imageConfigFile() ?? undefined });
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
