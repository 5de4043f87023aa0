/** The configuration file as a source of a node's configuration. */
import { brokerConfigKey } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { isUnknownSecurityKey } from "../../config/security/keys.ts";
import { checkDuplicates } from "./duplicates.ts";
import { readConfigFile } from "./file.ts";
import { suggestion } from "./keys.ts";
import { isProviderKey } from "./providers.ts";
import {
  type ConfigSources,
  mergeConfig,
  type Origin,
  originText,
  type RawConfig,
  type RawConfigEntry,
  withOrigin,
} from "./sources.ts";

/** Like `mergeConfig`, but reads the file first. */
export function collectConfig(sources: ConfigSources): RawConfig {
  return mergeConfig(sources, fileEntries(sources.file, sources));
}

export function fileEntries(
  file: string | undefined,
  { warn, onFileRead }: ConfigSources,
): RawConfigEntry[] {
  if (file === undefined) return [];
  onFileRead?.(file);
  const read = readConfigFile(file, "--config");
  checkDuplicates(read, warn);
  const { path, format, entries } = read;
  return entries.flatMap(({ key, value, line }) => {
    const origin: Origin = { source: "file", name: path, line };
    const isKnown = brokerConfigKey(key) !== undefined || isProviderKey(key);
    if (format === "yaml" || isKnown) return [{ key, value, origin }];
    if (isUnknownSecurityKey(key, value)) {
      const problem = `unknown key ${key} looks like a security setting, which Takhin does not ` +
        `ignore${suggestion(key) || "; correct or remove it"}`;
      throw withOrigin(origin, new ConfigError(key, problem));
    }
    // Kafka also ignores unknown keys, because other programs may read the same file.
    warn(`${originText(origin)}: unknown key ${key} is ignored${suggestion(key)}`);
    return [];
  });
}
