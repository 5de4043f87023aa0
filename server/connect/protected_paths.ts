/** Finds the node's own files, which a broad `takhin.connect.file.dirs` or `secret.dirs` must not expose. */
import { fileURLToPath } from "node:url";
import { type BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import { listOf } from "../../config/parse.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import type { FileAccess } from "../../connect/config/file_access.ts";

const FILES_KEY = "takhin.connect.file.dirs";
const SECRETS_KEY = "takhin.connect.secret.dirs";

/** The data directories, the plugin directories, and each key file, keystore and log that the config names. */
function nodePaths(config: BrokerConfig): string[] {
  const configured = config.setKeys
    .filter((key) => key !== FILES_KEY && key !== SECRETS_KEY && brokerConfigKey(key)?.isPath)
    .flatMap((key) => listOf(config.value(key) ?? ""));
  const store = remoteStoreOf(config)?.url;
  const tiered = store?.startsWith("file:") ? [fileURLToPath(store)] : [];
  return [...config.logDirs, ...configured, ...tiered].filter((path) => path !== "");
}

/** A sink must not change the secrets of other connectors, unless both configs list their directory. */
export function connectorFileAccess(config: BrokerConfig): FileAccess {
  const fileDirectories = config.list(FILES_KEY);
  const secrets = config.list(SECRETS_KEY).filter((each) => !fileDirectories.includes(each));
  return { fileDirectories, protectedPaths: [...nodePaths(config), ...secrets] };
}

export function secretFileAccess(config: BrokerConfig): FileAccess {
  return { fileDirectories: config.list(SECRETS_KEY), protectedPaths: nodePaths(config) };
}
