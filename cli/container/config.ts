/** Builds a node's configuration in the container image, which accepts Kafka's settings (ADR 31). */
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
import { applyBitnamiVariables, BITNAMI_CONFIG_DIRECTORIES } from "./bitnami.ts";
import { completeClusterId } from "./cluster_id.ts";
import { completeDataDirectory } from "./data_directory.ts";
import { Draft } from "./draft.ts";
import { type Environment, ImageFiles } from "./image.ts";
import { applyJvmOptions, checkTlsOptions, JVM_VARIABLE } from "./jvm_options.ts";
import { completeListeners } from "./listeners.ts";
import { completeQuorum, replaceZookeeperAuthorizer } from "./quorum.ts";
import { applySecretFiles } from "./secret_files.ts";
import { kafkaVariableEntries, normalizeEnvironment } from "./variables.ts";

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
  completeClusterId(draft);
  applySecretFiles(draft);
  applyJvmOptions(draft);
  applyBitnamiVariables(draft);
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
