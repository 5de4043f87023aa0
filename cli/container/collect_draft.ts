/** Merges a container's files and variables, and derives its listeners. It does not read the data directory. */
import { isListenerVariable } from "../config/environment.ts";
import { isKafkaVariable, toTakhinName } from "../config/kafka_variables.ts";
import { fileEntries } from "../config/file_source.ts";
import {
  type ConfigSources,
  flagEntries,
  listenerValues,
  variableEntries,
} from "../config/sources.ts";
import { BITNAMI_CONFIG_DIRECTORIES } from "./bitnami.ts";
import { Draft } from "./draft.ts";
import { type Environment, IMAGE_CONFIG_FILE, type ImageFiles } from "./image.ts";
import { JVM_VARIABLE } from "./jvm_options.ts";
import { kafkaVariableEntries, normalizeEnvironment } from "./variables.ts";

const ADVERTISED = "advertised.listeners";
const DEFAULT_PORT = "9092";
const DEFAULT_LISTENER = `PLAINTEXT://0.0.0.0:${DEFAULT_PORT}`;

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

/** `path` is the mounted `server.properties` that applies. Throws `ConfigError`. */
export function collectDraft(
  sources: ConfigSources,
  files: ImageFiles,
): { draft: Draft; path: string | undefined } {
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
  return { draft, path };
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
    // As in Apache's image, an unconfigured node serves the clients on the host. There,
    // `localhost` may resolve to ::1, on which the port is not published.
    draft.setDefault(ADVERTISED, `PLAINTEXT://127.0.0.1:${DEFAULT_PORT}`);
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
