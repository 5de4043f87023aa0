/** Prevents tiered storage from using its default directory if records would not be safe there. */
import { fileURLToPath } from "node:url";
import type { BrokerConfig } from "../config/broker_config.ts";
import { ConfigError } from "../config/parse.ts";
import { remoteStoreOf } from "../config/remote_store.ts";
import { joinPath, systemFiles } from "../lib/fs/files.ts";
import { STORE_KEY } from "../storage/remote/layout.ts";

const URL_KEY = "takhin.remote.url";

function hasPluginConfigs(config: BrokerConfig): boolean {
  return config.text("remote.log.storage.manager.class.name") !== null ||
    config.staticConfigs.keys().some((name) => name.startsWith("rsm.config."));
}

/**
 * Throws `ConfigError` if the node needs an explicit URL. If the default directory already has a
 * store, it stays in use, and this returns a warning instead.
 */
export function checkDefaultStore(config: BrokerConfig, isInContainer: boolean): string | null {
  if (config.text(URL_KEY) !== null || !(isInContainer || hasPluginConfigs(config))) return null;
  const url = remoteStoreOf(config)?.url;
  if (url === undefined) return null;
  const path = fileURLToPath(url);
  const risk = isInContainer
    ? `the default object store, ${path}, is lost with the container unless it is in a volume`
    : `Takhin ignores Kafka's tiered storage plugin, and defaults to the local directory ${path}`;
  const local = `${isInContainer ? "mount a volume there and " : ""}set it to ${url}`;
  const problem =
    `${URL_KEY}: ${risk}; set this key to s3://BUCKET/PREFIX (or gs://, az://), or ${local}`;
  if (!systemFiles.exists(joinPath(path, STORE_KEY))) throw new ConfigError(URL_KEY, problem);
  return `${problem}. First stop the node, and copy the directory's contents to the new location`;
}
