/** Builds a node's configuration in the container image, which accepts Kafka's settings (ADR 31). */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { isListenerVariable } from "../config/environment.ts";
import { readConfigFile } from "../config/file.ts";
import { isKafkaVariable, toTakhinName } from "../config/kafka_variables.ts";
import {
  type ConfigSources,
  fileEntries,
  flagEntries,
  listenerValues,
  type RawConfig,
  resolveEntries,
  variableEntries,
} from "../config/sources.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { readMetaProperties } from "../../storage/manager/meta_properties.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { applyBitnamiVariables, BITNAMI_CONFIG_DIRECTORIES } from "./bitnami.ts";
import { completeDataDirectory } from "./data_directory.ts";
import { Draft } from "./draft.ts";
import { addFormatUsers, FORMAT_COMMAND, readFormatRequest } from "./format_request.ts";
import { type Environment, IMAGE_CONFIG_FILE, ImageFiles } from "./image.ts";
import { applyJvmOptions, checkTlsOptions, JVM_VARIABLE } from "./jvm_options.ts";
import { completeQuorum, replaceZookeeperAuthorizer } from "./quorum.ts";
import { kafkaVariableEntries, normalizeEnvironment } from "./variables.ts";

const SECRETS = "/etc/kafka/secrets";

/** Each variable names a file in `SECRETS`. The key gets the file's path or its contents. */
const SECRET_VARIABLES: readonly (readonly [variable: string, key: string])[] = [
  ["KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"],
  ["KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"],
  ["KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"],
  ["KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"],
  ["KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"],
];

const ADVERTISED = "advertised.listeners";
const DEFAULT_PORT = "9092";
const DEFAULT_LISTENER = `PLAINTEXT://0.0.0.0:${DEFAULT_PORT}`;

const KEY = "cluster.id";
const VARIABLES = ["CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID"];

/** Apache's image uses this ID by default, and its multi-node examples rely on that. */
const DEFAULT_CLUSTER_ID = "5L6g3nShT-eMCtK--X86sw";

const UUID_BYTES = 16;
const UUID = /^([\w-]{22})(?:==)?$/;

/** The directories in which Kafka's images look for a mounted `server.properties`. */
const CONFIG_DIRECTORIES = ["/mnt/shared/config", ...BITNAMI_CONFIG_DIRECTORIES];

/** Apache's image uses this file if no variable and no other file configures the node. */
const APACHE_DEFAULT_FILE = "/etc/kafka/docker/server.properties";

/** Only some versions or custom commands of Kafka's images read these files. */
const UNREAD_FILES = [
  APACHE_DEFAULT_FILE,
  "/etc/kafka/server.properties",
  "/etc/kafka/kraft/server.properties",
  "/opt/kafka/config/server.properties",
  "/opt/kafka/config/kraft/server.properties",
  "/opt/bitnami/kafka/conf/server.properties",
  "/opt/bitnami/kafka/config/kraft/server.properties",
  "/bitnami/kafka/config/kraft/server.properties",
];

/** Bitnami's image runs the scripts in this directory. */
const INIT_SCRIPTS = "/docker-entrypoint-initdb.d";

/**
 * Like `collectConfig`. Kafka's files and variables rank between `--config` and the `TAKHIN_`
 * variables. Throws `ConfigError`.
 */
export function collectContainerConfig(
  sources: ConfigSources,
  files = new ImageFiles("", sources.onFileRead),
): RawConfig {
  const { warn } = sources;
  const environment = normalizeEnvironment(sources.environment, files);
  const path = findMountedFile(sources, environment, files);
  const mountedFile = path && files.resolve(path);
  const mounted = fileEntries(mountedFile, sources);
  const file = [...fileEntries(sources.file, sources), ...mounted];
  const flags = flagEntries(sources.settings);
  // Per-listener variables can only be resolved once all listener names are known.
  const general = Object.fromEntries(
    Object.entries(environment).filter(([name]) => !isListenerVariable(toTakhinName(name))),
  );
  const listeners = listenerValues([
    ...file,
    ...kafkaVariableEntries(general, [], () => {}),
    ...variableEntries(general, []),
    ...flags,
  ], sources.environment);
  const kafka = kafkaVariableEntries(environment, listeners, warn);
  const entries = [...file, ...kafka, ...variableEntries(environment, listeners), ...flags];
  const draft = new Draft(new Map(entries.map((entry) => [entry.key, entry])), {
    environment,
    files,
    kafkaEntries: new Set([...mounted, ...kafka]),
    warn,
  });
  completeListeners(draft);
  completeQuorum(draft, usesZookeeper(mountedFile) ? `${path}: zookeeper.connect` : undefined);
  completeDataDirectory(draft);
  const format = readFormatRequest(files);
  completeClusterId(draft, format?.clusterId);
  applySecretFiles(draft);
  applyJvmOptions(draft);
  applyBitnamiVariables(draft);
  if (format !== null) addFormatUsers(draft, format);
  checkTlsOptions(draft);
  replaceZookeeperAuthorizer(draft);
  if (files.exists(INIT_SCRIPTS)) {
    warn(`${INIT_SCRIPTS}: ignored; run these scripts in another service`);
  }
  return resolveEntries([...draft.entries.values()], sources);
}

/** Returns the `server.properties` that applies, and warns about those that do not. */
function findMountedFile(
  { file, warn }: ConfigSources,
  environment: Environment,
  files: ImageFiles,
): string | undefined {
  const candidates = CONFIG_DIRECTORIES.map((directory) => `${directory}/server.properties`);
  const hasVariables = Object.keys(environment).some((name) =>
    isKafkaVariable(name) && !JVM_VARIABLE.test(name)
  );
  if (!hasVariables) candidates.unshift(APACHE_DEFAULT_FILE);
  const path = candidates.findLast((each) => files.exists(each));
  for (const each of UNREAD_FILES) {
    if (each === path || files.resolve(each) === file || !files.exists(each)) continue;
    warn(`${each}: ignored; to apply it, mount it in ${CONFIG_DIRECTORIES[0]}`);
  }
  return path;
}

function usesZookeeper(file: string | undefined): boolean {
  return file !== undefined &&
    readConfigFile(file, "--config").entries.some(({ key }) => key === "zookeeper.connect");
}

/** Chooses `cluster.id` from the variables of Kafka's images, or else from `kafka-storage format`. */
function completeClusterId(draft: Draft, formatted: string | undefined): void {
  const variable = VARIABLES.find((each) => draft.variable(each) !== "");
  const given = draft.get(KEY) || (variable === undefined ? formatted : draft.variable(variable));
  if (formatted !== undefined && formatted !== given) {
    draft.warn(`${FORMAT_COMMAND}: the configured cluster ID ${given} overrides ${formatted}`);
  }
  if (draft.entries.has(KEY)) return;
  const stored = storedClusterId(draft);
  if (given === undefined) {
    const isKraft = draft.isFromKafka("process.roles");
    if (stored === null && isKraft) draft.set(KEY, DEFAULT_CLUSTER_ID);
    return;
  }
  const name = variable ?? FORMAT_COMMAND;
  const id = UUID.exec(given)?.[1] ??
    createHash("sha256").update(given).digest().subarray(0, UUID_BYTES).toString("base64url");
  // Depending on its version, Kafka stores the ID verbatim or clears the bits that are left over.
  const canonical = Buffer.from(id, "base64url").toString("base64url");
  if (stored !== null && stored !== id) {
    if (stored === given || stored === canonical) return;
    // Only CLUSTER_ID is checked against existing data, as in Kafka's images.
    if (name !== "CLUSTER_ID") {
      return draft.warn(`${name}: ignored; the data directory belongs to cluster ${stored}`);
    }
  }
  if (!UUID.test(given)) {
    draft.warn(`${name}: "${given}" is not a base64 UUID; using ${id}, which is derived from it`);
  }
  draft.set(KEY, id, name);
}

function storedClusterId(draft: Draft): string | null {
  const directory = draft.get("metadata.log.dir") || draft.list("log.dirs")[0];
  if (directory === undefined) return null;
  try {
    return readMetaProperties(systemFiles, directory)?.clusterId ?? null;
  } catch (error) {
    // The node reports an unusable directory when it opens it.
    if (error instanceof MalformedFileError || error instanceof Deno.errors.PermissionDenied) {
      return null;
    }
    throw error;
  }
}

/** The listeners that Kafka's images derive if `listeners` is not set. */
function completeListeners(draft: Draft): void {
  const hasLegacyAddress = applyLegacyAddress(draft);
  const origin = draft.entries.get("listeners")?.origin.name;
  const isImageDefault = origin === draft.files.resolve(IMAGE_CONFIG_FILE) &&
    draft.get("listeners") === DEFAULT_LISTENER;
  if (origin !== undefined && !isImageDefault) return;
  const advertised = draft.isFromKafka(ADVERTISED) ? draft.listeners(ADVERTISED) : [];
  // Bitnami's image binds Kafka's default listener, whatever port it advertises.
  const bindsDefault = draft.originOf(ADVERTISED).startsWith("KAFKA_CFG_") &&
    advertised.every(({ name }) => name === "PLAINTEXT");
  if (advertised.length > 0 && !bindsDefault) {
    const bound = advertised.map(({ name, port }) => `${name}://0.0.0.0:${port}`);
    draft.set("listeners", bound.join(","), draft.originOf(ADVERTISED));
  } else if (draft.hasKafkaSettings || hasLegacyAddress) {
    draft.setDefault("listeners", DEFAULT_LISTENER);
  } else if (isImageDefault && !draft.entries.has("process.roles")) {
    // As in Apache's image, an unconfigured node serves the clients on the host.
    draft.setDefault(ADVERTISED, `PLAINTEXT://localhost:${DEFAULT_PORT}`);
  }
}

/**
 * Before Kafka 3.0, `advertised.host.name` and `advertised.port` could specify the only listener.
 * Returns whether they do.
 */
function applyLegacyAddress(draft: Draft): boolean {
  const prefix = ["KAFKA_", "KAFKA_CFG_"]
    .find((each) => draft.variable(`${each}ADVERTISED_HOST_NAME`) !== "");
  if (prefix === undefined || draft.entries.has(ADVERTISED)) return false;
  const name = `${prefix}ADVERTISED_HOST_NAME`;
  const port = draft.variable(`${prefix}ADVERTISED_PORT`) || DEFAULT_PORT;
  draft.set(ADVERTISED, `PLAINTEXT://${draft.variable(name)}:${port}`, name);
  return true;
}

/** The keystore and credential files of Apache's and Confluent's images. */
function applySecretFiles(draft: Draft): void {
  for (const [name, key] of SECRET_VARIABLES) {
    if (draft.variable(name) === "") continue;
    if (!draft.usesTls) {
      draft.warn(`${name}: ignored; no listener uses TLS`);
      continue;
    }
    if (draft.isOverridden(key) || (draft.entries.has(key) && !overridesKey(draft, key))) continue;
    const path = `${SECRETS}/${draft.variable(name)}`;
    const isPath = key.endsWith(".location");
    draft.set(key, isPath ? draft.files.resolve(path) : draft.files.read(path, name), name);
  }
}

/** Whether the images would replace a value that is set directly. */
function overridesKey(draft: Draft, key: string): boolean {
  return draft.get("advertised.listeners").includes("SSL://") &&
    (!key.startsWith("ssl.truststore.") ||
      /^re(?:quired|quested)$/.test(draft.get("ssl.client.auth")));
}
