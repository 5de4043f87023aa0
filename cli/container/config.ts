/** Builds a node's configuration in the container image, which accepts Kafka's settings (ADR 31). */
import { isListenerVariable } from "../config/environment.ts";
import { readConfigFile } from "../config/file.ts";
import { toTakhinName } from "../config/kafka_variables.ts";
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
import { ImageFiles } from "./image.ts";
import { applyJvmOptions, checkTlsOptions } from "./jvm_options.ts";
import { completeListeners } from "./listeners.ts";
import { completeQuorum, replaceZookeeperAuthorizer } from "./quorum.ts";
import { applySecretFiles } from "./secret_files.ts";
import { kafkaVariableEntries, normalizeEnvironment } from "./variables.ts";

/** The directories in which Kafka's images look for a mounted `server.properties`. */
const CONFIG_DIRECTORIES = ["/mnt/shared/config", ...BITNAMI_CONFIG_DIRECTORIES];

/** Bitnami's image runs the scripts in this directory. */
const INIT_SCRIPTS = "/docker-entrypoint-initdb.d";

/**
 * Like `collectConfig`. Kafka's files and variables rank between `--config` and the `TAKHIN_`
 * variables. Throws `ConfigError`.
 */
export function collectContainerConfig(
  sources: ConfigSources,
  files = new ImageFiles(),
): RawConfig {
  const { warn } = sources;
  const environment = normalizeEnvironment(sources.environment, files);
  const path = CONFIG_DIRECTORIES.map((directory) => `${directory}/server.properties`)
    .findLast((each) => files.exists(each));
  const mountedFile = path && files.resolve(path);
  const mounted = fileEntries(mountedFile, warn);
  const file = [...fileEntries(sources.file, warn), ...mounted];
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

function usesZookeeper(file: string | undefined): boolean {
  return file !== undefined &&
    readConfigFile(file, "--config").entries.some(({ key }) => key === "zookeeper.connect");
}
