/**
 * The startup checks that depend on the cluster's metadata. They read the node's metadata log
 * without locking or changing it, so the node may be running.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { listenerSpecs } from "../../broker/network/listeners.ts";
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../cluster/image/metadata_image.ts";
import { readStoredImage } from "../../cluster/metadata/stored_image.ts";
import { apiKeyNameOf } from "../../config/api_keys.ts";
import { AUTHORIZER_KEY } from "../../config/broker/authorizer.ts";
import { BrokerConfig, brokerConfigKey, checkBrokerConfigs } from "../../config/broker_config.ts";
import { nodeSettings } from "../../config/node_settings.ts";
import { ConfigError } from "../../config/parse.ts";
import { isSecurityKey } from "../../config/security/keys.ts";
import { messageOf } from "../../lib/error_message.ts";
import { errorCodeOf, joinPath, systemFiles } from "../../lib/fs/files.ts";
import { applyStoredConfigs } from "../../server/dynamic_configs.ts";
import { listenerLogins } from "../../server/http/authentication/listener_logins.ts";
import { nodeDirectory } from "../../server/local_cluster/node_configs.ts";
import { checkStart } from "../../server/start_broker.ts";
import { requireStoredSecurity } from "../../server/startup/stored_security.ts";
import { readMetaProperties } from "../../storage/manager/meta_properties.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { locateError } from "./options.ts";
import { configValues, type RawConfig } from "./sources.ts";

const HTTP_AUTH_KEY = "takhin.http.auth";
const METADATA_LOG = `${CLUSTER_METADATA_TOPIC}-0`;

/** A running node may append to a file, or delete it, during a read. */
const READS_MAX = 5;
const READ_BACKOFF_MS = 100;

interface StoredNode {
  readonly nodeId: number;
  readonly image: MetadataImage;
}

/** Returns null if the node has no metadata yet. With `--nodes`, this reads the first node's. */
function readNode(metadataLogDir: string): StoredNode | null {
  for (const directory of [metadataLogDir, nodeDirectory(metadataLogDir, 1)]) {
    // Unlike a test for existence, a listing fails if the directory is not accessible.
    if (!listNames(directory).includes(METADATA_LOG)) continue;
    const image = readStoredImage(systemFiles, joinPath(directory, METADATA_LOG));
    const nodeId = readMetaProperties(systemFiles, directory)?.nodeId;
    return nodeId === undefined ? null : { nodeId, image };
  }
  return null;
}

function listNames(directory: string): string[] {
  try {
    return systemFiles.list(directory).map(({ name }) => name);
  } catch (error) {
    if (errorCodeOf(error) === "ENOENT") return [];
    throw error;
  }
}

async function readNodeWithRetries(metadataLogDir: string): Promise<StoredNode | null> {
  for (let reads = 1;; reads++) {
    try {
      return readNode(metadataLogDir);
    } catch (error) {
      if (reads === READS_MAX) throw error;
    }
    // The timers of `systemClock` would not keep the process alive.
    await sleep(READ_BACKOFF_MS);
  }
}

/** A node starts with such settings, because they can be changed only while it runs. */
async function dynamicSecurityWarnings(
  { nodeId, image }: StoredNode,
  config: BrokerConfig,
): Promise<string[]> {
  applyStoredConfigs(config, image, nodeId);
  const stored = [...config.dynamicDefaults, ...config.dynamicPerBroker].filter(([key]) =>
    isSecurityKey(key) && apiKeyNameOf(key) === null && brokerConfigKey(key) !== undefined
  );
  if (stored.length === 0) return [];
  try {
    await checkStart({ config: Object.fromEntries([...config.staticConfigs, ...stored]) });
    return [];
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return [`the node would not apply its dynamic security configs: ${error.message}`];
  }
}

/** Release 0.4.0 let local HTTP clients into such a node, so they may have no credentials yet. */
function httpLoginWarnings({ image }: StoredNode, config: BrokerConfig): string[] {
  const isByListeners = config.string(AUTHORIZER_KEY) === "" &&
    config.text(HTTP_AUTH_KEY) === "remote" && listenerLogins(config, listenerSpecs(config)).local;
  const stored = configsOf(image, ConfigResourceType.BROKER, "");
  if (!isByListeners || stored.keys().some((key) => apiKeyNameOf(key) !== null)) return [];
  return [
    `${HTTP_AUTH_KEY}: local HTTP clients must log in, because the listeners require that, and ` +
    'the cluster has no API key. If scripts, registry clients or Prometheus use HTTP, run "takhin ' +
    'api-key create"',
  ];
}

/** `rawConfig` must pass the other checks of startup. Returns warnings. Throws `ConfigError`. */
export async function runStoredChecks(rawConfig: RawConfig): Promise<string[]> {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configValues(rawConfig))));
  const { metadataLogDir } = nodeSettings(config);
  let node: StoredNode | null;
  try {
    node = await readNodeWithRetries(metadataLogDir);
  } catch (error) {
    return [
      `not checked whether the cluster has ACLs, which need ${AUTHORIZER_KEY}, or invalid ` +
      `dynamic configs. Run this as the node's user. Failed to read the metadata in ` +
      `${metadataLogDir}: ${messageOf(error)}`,
    ];
  }
  if (node === null) return [];
  try {
    requireStoredSecurity(node.image, config);
  } catch (error) {
    throw locateError(error, rawConfig);
  }
  return [...httpLoginWarnings(node, config), ...await dynamicSecurityWarnings(node, config)];
}
