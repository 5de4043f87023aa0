/** Maps `KAFKA_*` and `KAFKA_CFG_*` variables to config keys, as Kafka's images do. */
import { brokerConfigKey } from "../../config/broker_config.ts";
import { isSecuritySetting, isUnknownSecurityKey } from "../../config/security/keys.ts";
import { parseProperties } from "../../lib/text/properties.ts";
import { keyOfVariable } from "../config/environment.ts";
import { isKafkaKey, isKafkaVariable, toTakhinName } from "../config/kafka_variables.ts";
import { suggestion } from "../config/keys.ts";
import { isProviderKey } from "../config/providers.ts";
import type { RawConfigEntry } from "../config/sources.ts";
import { reject } from "./draft.ts";
import type { Environment, ImageFiles } from "./image.ts";
import { JVM_VARIABLE } from "./jvm_options.ts";

/** Variables that other files of this directory interpret. They are not config keys. */
const SCRIPT_INPUT = new RegExp(
  "^KAFKA_(?:" + [
    "(?:KRAFT_)?CLUSTER_ID|INITIAL_CONTROLLERS|(?:CFG_)?ZOOKEEPER_\\w+",
    "(?:CFG_)?ADVERTISED_(?:HOST_NAME|PORT)|SSL_(?:KEY|KEYSTORE|TRUSTSTORE)_(?:FILENAME|CREDENTIALS)",
    "(?:CLIENT|BROKER|INTER_BROKER|CONTROLLER)_(?:USER|PASSWORD)S?|CERTIFICATE_PASSWORD",
    "TLS_(?:TYPE|TRUSTSTORE_FILE|(?:\\w+_)?CLIENT_AUTH)",
  ].join("|") + ")$",
);

/** Settings of the images' scripts and of their command-line clients. */
const IRRELEVANT = new RegExp(
  "^KAFKA_(?:" + [
    "VERSION|HOME|DATA_DIRS|ENABLE_KRAFT|SKIP_KRAFT_STORAGE_INIT",
    "CLIENT_(?:LISTENER(?:_NAME)?|SASL_MECHANISMS?)",
  ].join("|") + ")$",
);

/** Bitnami reads each of these from the file that `NAME_FILE` names. */
const FILE_VARIABLE = new RegExp(
  "^(KAFKA_(?:" + [
    "(?:CLIENT|INTER_BROKER|CONTROLLER)_(?:USER|PASSWORD)S?|CERTIFICATE_PASSWORD|OPTS",
    "TLS_(?:TYPE|TRUSTSTORE_FILE|CLIENT_AUTH)|KRAFT_CLUSTER_ID|INITIAL_CONTROLLERS|CFG_\\w+",
  ].join("|") + "))_FILE$",
);

/** Bitnami's former names, each with the current one. */
const ALIASES: Environment = {
  KAFKA_LOGS_DIRS: "KAFKA_LOG_DIRS",
  KAFKA_SEGMENT_BYTES: "KAFKA_LOG_SEGMENT_BYTES",
  KAFKA_BROKER_USER: "KAFKA_CLIENT_USERS",
  KAFKA_BROKER_PASSWORD: "KAFKA_CLIENT_PASSWORDS",
};

/** Bitnami runs these in a shell. Without the result, nodes would share an ID or form no quorum. */
const COMMAND_VARIABLE = /^(?:KAFKA_)?(?:NODE_ID|BROKER_ID|CONTROLLER_QUORUM_VOTERS)_COMMAND$/;

/** The images treat these as unset if they are empty. */
const DEFAULTED_KEY =
  /^(?:(?:advertised\.)?listeners|log\.dirs?|process\.roles|controller\.quorum\..*|.*\.listener\.names?)$/;

/** Whether Kubernetes sets the variable for a service, such as `KAFKA_PORT=tcp://10.0.0.1:9092`. */
function isServiceLink(name: string, value: string): boolean {
  return /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?)$/.test(name) ||
    (name.endsWith("_PORT") && /^(?:tcp|udp|sctp):\/\//.test(value));
}

/**
 * Returns the environment without Kubernetes service variables, and with aliases and `_FILE`
 * variables resolved. Throws `ConfigError`.
 */
export function normalizeEnvironment(environment: Environment, files: ImageFiles): Environment {
  const direct: Record<string, string> = {};
  const aliased: Record<string, string> = {};
  const fromFiles: Record<string, string> = {};
  for (const [name, value] of Object.entries(environment)) {
    if (isServiceLink(name, value)) continue;
    if (COMMAND_VARIABLE.test(name) && value !== "") {
      reject(name, "commands are not run; set the variable without _COMMAND to the result");
    }
    const target = fileTarget(name);
    if (Object.hasOwn(ALIASES, name)) aliased[ALIASES[name]] = value;
    else if (target === undefined) direct[name] = value;
    else if (value !== "") fromFiles[target] = files.read(value, name);
  }
  return { ...aliased, ...direct, ...fromFiles };
}

/** Returns the variable whose value is in the file that `name` specifies, if it is such a variable. */
function fileTarget(name: string): string | undefined {
  const target = FILE_VARIABLE.exec(name)?.[1];
  if (!target?.startsWith("KAFKA_CFG_")) return target;
  return isBrokerKeyVariable(target) && !isBrokerKeyVariable(name) ? target : undefined;
}

function isBrokerKeyVariable(name: string): boolean {
  return brokerConfigKey(keyOfVariable(toTakhinName(name), [])) !== undefined;
}

/**
 * The images copy a value into a properties file verbatim, so Java's escapes and line continuations
 * apply to it. Other line breaks would end the value there; they are kept, as the author intended.
 */
function unescapeValue(name: string, text: string): string {
  try {
    const escaped = text.replace(/\\[^]|\r?\n/g, (match) => match[0] === "\\" ? match : "\\n");
    return parseProperties(`key=${escaped}`)[0][1].replace(/\n+$/, "");
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return reject(name, error.message);
  }
}

function appliesIfEmpty(key: string): boolean {
  const type = brokerConfigKey(key)?.type ?? "string";
  return ["string", "list", "password", "class"].includes(type) && !DEFAULTED_KEY.test(key);
}

/**
 * Returns the settings in a normalized environment. `listeners` are the values that name listeners.
 * Throws `ConfigError` for a security setting that is unknown or contradictory.
 */
export function kafkaVariableEntries(
  environment: Environment,
  listeners: readonly string[],
  warn: (message: string) => void,
): RawConfigEntry[] {
  const entries = new Map<string, RawConfigEntry>();
  const ignored: string[] = [];
  // Every image that reads both KAFKA_X and KAFKA_CFG_X prefers KAFKA_X, so it comes last.
  const rank = (name: string): number => name.startsWith("KAFKA_CFG_") ? 0 : 1;
  const names = Object.keys(environment)
    .filter((name) =>
      isKafkaVariable(name) &&
      ![SCRIPT_INPUT, JVM_VARIABLE, IRRELEVANT].some((each) => each.test(name))
    )
    .sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
  for (const name of names) {
    const key = keyOfVariable(toTakhinName(name), listeners);
    if (!isKafkaKey(name) || (brokerConfigKey(key) === undefined && !isProviderKey(key))) {
      if (environment[name].trim() === "") continue;
      if (
        isUnknownSecurityKey(key, environment[name]) ||
        (!isKafkaKey(name) && isSecuritySetting(key))
      ) {
        const fix = isKafkaKey(name)
          ? suggestion(key) || "; correct or unset it"
          : `; rename it to ${toTakhinName(name)}`;
        reject(name, `${key} looks like a security setting, which Takhin does not ignore${fix}`);
      }
      ignored.push(name);
      continue;
    }
    const value = unescapeValue(name, environment[name]);
    if (value.trim() === "" && !appliesIfEmpty(key)) continue;
    const other = entries.get(key);
    if (other !== undefined && other.value.trim() !== value.trim()) {
      if (isSecuritySetting(key) || key.endsWith("listeners")) {
        reject(name, `${other.origin.name} sets ${key} to a different value; unset one of them`);
      }
      warn(`${name} overrides a different value in ${other.origin.name}`);
    }
    entries.set(key, { key, value, origin: { source: "environment", name } });
  }
  if (ignored.length > 0) warn(`${ignored.join(", ")}: ignored; not a broker config of Takhin`);
  return [...entries.values()];
}
