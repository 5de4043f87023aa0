/**
 * Checks the environment variables of the Apache, Confluent and Bitnami Docker images for Kafka.
 * Outside its container image (ADR 31), Takhin does not read them, so a node must not start if they
 * would have secured it (ADR 16).
 */
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { type BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { isSecuritySetting, mentionsSecureProtocol } from "../../config/security/keys.ts";
import { decodeVariable, keyOfVariable, LISTENER_KEYS } from "./environment.ts";
import { ENVIRONMENT_PREFIX, environmentName } from "./keys.ts";

const KAFKA_PREFIX = /^KAFKA_(?:CFG_)?/;
const PROTOCOL_MAP = "listener.security.protocol.map";

/** Security keys that only brokers have. Applications use names like the others for their clients. */
const BROKER_ONLY = new RegExp(
  "^(?:" + [
    "listener\\.name\\.|authorizer\\.|super\\.users$|allow\\.everyone\\.|principal\\.builder\\.",
    "ssl\\.(?:client\\.auth|principal\\.mapping\\.rules)$",
    "sasl\\.(?:enabled\\.mechanisms|mechanism\\.(?:inter\\.broker|controller)\\.protocol)$",
    "sasl\\.(?:server\\.callback|kerberos\\.principal\\.to|oauthbearer\\.(?:jwks|expected))\\.",
    "connections\\.max\\.reauth\\.ms$|(?:create\\.topic|alter\\.config)\\.policy\\.",
    "(?:confluent|strimzi|opa)\\.(?:authoriz|security|metadata\\.server)",
  ].join("|") + ")",
);

/** Bitnami's own variables, each with the key that replaces it. */
const BITNAMI_VARIABLES: readonly (readonly [pattern: RegExp, key: string])[] = [
  [/^KAFKA_CLIENT_(?:USERS|PASSWORDS)(?:_FILE)?$/, "initial.users"],
  [
    /^KAFKA_(?:INTER_BROKER|CONTROLLER)_(?:USER|PASSWORD)(?:_FILE)?$/,
    "listener.name.LISTENER.MECHANISM.sasl.jaas.config",
  ],
  [/^KAFKA_TLS_(?:\w+_)?CLIENT_AUTH(?:_FILE)?$/, "ssl.client.auth"],
];

type Environment = Readonly<Record<string, string>>;

/** Whether `checkKafkaVariables` inspects a variable. */
export function isKafkaVariable(name: string): boolean {
  return KAFKA_PREFIX.test(name);
}

export function toTakhinName(name: string): string {
  return name.replace(KAFKA_PREFIX, ENVIRONMENT_PREFIX);
}

/**
 * Throws `ConfigError` for a broker's security setting that `config` does not have too, and warns about
 * other broker settings. Variables of clients and of Kubernetes are skipped.
 */
export function checkKafkaVariables(
  environment: Environment,
  config: BrokerConfig,
  warn: (message: string) => void,
): void {
  const variables = Object.entries(environment)
    .filter(([name, value]) => isKafkaVariable(name) && value.trim() !== "");
  const listenerValues = [
    ...LISTENER_KEYS.map((key) => config.staticConfigs.get(key) ?? ""),
    ...variables.filter(([name]) => LISTENER_KEYS.map(environmentName).includes(toTakhinName(name)))
      .map(([, value]) => value),
  ];
  const unsafe: string[] = [];
  const ignored: string[] = [];
  for (const [name, text] of variables) {
    const value = text.trim();
    const replacement = BITNAMI_VARIABLES.find(([pattern]) => pattern.test(name))?.[1];
    if (replacement !== undefined) {
      if (replacement === "ssl.client.auth" && value === "none") continue;
      unsafe.push(`${name} (set ${replacement})`);
      continue;
    }
    const key = isKafkaKey(name) ? keyOfVariable(toTakhinName(name), listenerValues) : null;
    if (
      key === null || [config.staticConfigs.get(key)?.trim(), config.value(key)].includes(value)
    ) {
      continue;
    }
    const isKnown = brokerConfigKey(key) !== undefined;
    if (securesBroker(name, key, value)) {
      unsafe.push(`${name} (${isKnown ? `rename it to ${toTakhinName(name)}` : "not supported"})`);
    } else if (isKnown) ignored.push(name);
  }
  if (unsafe.length > 0) {
    throw new ConfigError(
      "environment",
      "Takhin does not read KAFKA_ variables, and would start without the security settings in " +
        `${unsafe.sort().join(", ")}; unset each variable after you have replaced it`,
    );
  }
  if (ignored.length === 0) return;
  warn(`${ignored.sort().join(", ")}: ignored; Takhin reads only ${ENVIRONMENT_PREFIX} variables`);
}

/** `KAFKA_LOG_LEVEL` does not map to `takhin.log.level`, although `TAKHIN_LOG_LEVEL` does. */
export function isKafkaKey(name: string): boolean {
  return !Object.hasOwn(BROKER_CONFIGS, `takhin.${decodeVariable(name.replace(KAFKA_PREFIX, ""))}`);
}

function securesBroker(name: string, key: string, value: string): boolean {
  if (key === PROTOCOL_MAP) {
    // Many maps list SSL:SSL without using it; `listeners` shows whether they do.
    return value.split(",").some((entry) => {
      const [listener, protocol = ""] = entry.split(":").map((part) => part.trim().toUpperCase());
      return listener !== protocol && mentionsSecureProtocol(protocol);
    });
  }
  if (/^(?:(?:advertised\.)?listeners|security\.inter\.broker\.protocol)$/.test(key)) {
    return mentionsSecureProtocol(value);
  }
  if (/^(?:inter\.broker|controller)\.listener\./.test(key)) return mentionsSecureProtocol(value);
  if (key === "allow.everyone.if.no.acl.found" && value.toLowerCase() === "true") return false;
  if (brokerConfigKey(key)?.ifIgnored === "harmless" || !isSecuritySetting(key)) return false;
  return name.startsWith("KAFKA_CFG_") || BROKER_ONLY.test(key);
}
