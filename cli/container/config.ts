/** Builds a node's configuration in the container image, which accepts Kafka's settings (ADR 31). */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { readConfigFile } from "../config/file.ts";
import { type ConfigSources, type RawConfig, resolveEntries } from "../config/sources.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { readMetaProperties } from "../../storage/manager/meta_properties.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { applyBitnamiVariables } from "./bitnami.ts";
import { collectDraft } from "./collect_draft.ts";
import { completeDataDirectory } from "./data_directory.ts";
import type { Draft } from "./draft.ts";
import { addFormatUsers, FORMAT_COMMAND, readFormatRequest } from "./format_request.ts";
import { ImageFiles } from "./image.ts";
import { applyJvmOptions, checkTlsOptions } from "./jvm_options.ts";
import { completeQuorum, replaceZookeeperAuthorizer } from "./quorum.ts";

const SECRETS = "/etc/kafka/secrets";

/** Each variable names a file in `SECRETS`. The key gets the file's path or its contents. */
const SECRET_VARIABLES: readonly (readonly [variable: string, key: string])[] = [
  ["KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"],
  ["KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"],
  ["KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"],
  ["KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"],
  ["KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"],
];

const KEY = "cluster.id";
const VARIABLES = ["CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID"];

/** Apache's image uses this ID by default, and its multi-node examples rely on that. */
const DEFAULT_CLUSTER_ID = "5L6g3nShT-eMCtK--X86sw";

const UUID_BYTES = 16;
const UUID = /^([\w-]{22})(?:==)?$/;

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
  const { draft, path } = collectDraft(sources, files);
  const mountedFile = path && files.resolve(path);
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
    draft.warn(`${INIT_SCRIPTS}: ignored; run these scripts in another service`);
  }
  return resolveEntries([...draft.entries.values()], sources);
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
