/** Recognizes the keys that concern authentication, authorization or encryption, even misspelled. */
import { closestMatch } from "../../lib/text/spelling.ts";
import { BROKER_CONFIGS } from "../broker/mod.ts";
import { brokerConfigKey } from "../broker_config.ts";

/** Words that mark a key of Kafka, Takhin or a vendor's plugin as a security setting. */
const SECURITY_WORD = new RegExp(
  "(?:^|\\.)(?:" + [
    "(?:ssl|m?tls|sasl|jaas|oauth|oauthbearer|kerberos|ldap|rbac|acls?|auth|fips|masks?)(?:\\.|$)",
    "authori[sz]|authenticat|security|principal|super\\.?user|allow\\.everyone|reauth",
    "encrypt|audit|keystore|truststore|delegation\\.token|initial\\.user",
    "(?:create\\.topic|alter\\.config)\\.policy|(?:inter\\.broker|controller)\\.listener",
    "takhin\\.(?:api\\.key|export|http\\.(?:prox|origin|name|role))",
    "confluent\\.metadata\\.server\\.",
  ].join("|") + ")",
);

/**
 * Keys that Kafka's own brokers do not use for their listeners either: settings of ZooKeeper, of
 * embedded clients, of logging, and of plugins that connect to something else.
 */
const UNRELATED_KEY = new RegExp(
  "^(?:" + [
    "(?:zookeeper|password\\.encoder|rlmm\\.config|rsm\\.config|remote\\.log|kafka\\.rest)\\.",
    "(?:producer|consumer|admin|client|schema\\.registry|kafkastore)\\.",
    "(?:cruise\\.control|log4j|confluent\\.security\\.event\\.logger\\.exporter)\\.",
    "confluent\\.(?:metrics|telemetry|license|balancer|tier|support|monitoring)\\.",
    "confluent\\.(?:schema\\.registry|basic\\.auth|bearer\\.auth|ssl)\\.",
    "delegation\\.token\\.master\\.key$",
    // The Confluent and Apache Docker images copy all KAFKA_ environment variables to the file,
    // including the inputs of their own scripts and Kubernetes service variables.
    "ssl\\.(?:key|keystore|truststore)\\.(?:filename|credentials)$",
    "(?:.*\\.)?(?:service\\.(?:host|port)|port\\.\\d+\\.tcp)(?:\\.|$)",
  ].join("|") + ")",
);

/** Security keys of Kafka's clients that brokers do not have. Many broker files contain them anyway. */
export const CLIENT_SECURITY_KEYS: readonly string[] = ["security.protocol", "sasl.mechanism"];

const LISTENER_PREFIX = /^listener\.name\.[^.]+\./;

/** Kafka's and Takhin's own security keys. */
const SECURITY_KEYS: readonly string[] = Object.keys(BROKER_CONFIGS).filter((name) =>
  SECURITY_WORD.test(name)
);

/** Ignores letter case, separators and stray characters such as quotes. */
function normalized(name: string): string {
  return name.toLowerCase().replace(/[^a-z0-9]+/g, ".").replace(/^\.|\.$/g, "");
}

/** Whether a key contains a security term, apart from the name of its listener. */
export function isSecurityKey(name: string): boolean {
  return SECURITY_WORD.test(name.replace(LISTENER_PREFIX, ""));
}

/** Whether a value of `listeners` or a related key mentions a protocol with TLS or SASL. */
export function mentionsSecureProtocol(value: string): boolean {
  return /(?:^|[\s,:"'[])(?:SSL|SASL_SSL|SASL_PLAINTEXT)(?:$|[\s,:"'\]])/i.test(value);
}

/** Whether a key that Takhin does not know appears to configure the security of this broker. */
export function isUnknownSecurityKey(name: string, value: string): boolean {
  if (brokerConfigKey(name) !== undefined) return false;
  if (UNRELATED_KEY.test(name)) return false;
  if (CLIENT_SECURITY_KEYS.includes(name.replace(LISTENER_PREFIX, ""))) return false;
  const plain = normalized(name);
  if (/^listeners?\.names?\./.test(plain) || SECURITY_WORD.test(plain)) return true;
  const namesListeners = plain.includes("listener") || closestMatch(plain, ["listeners"]) !== null;
  if (namesListeners && mentionsSecureProtocol(value)) return true;
  return closestMatch(plain, SECURITY_KEYS) !== null;
}

/** Whether a key, declared or not and with or without a listener prefix, is a security setting. */
export function isSecuritySetting(name: string): boolean {
  if (brokerConfigKey(name) === undefined) return isUnknownSecurityKey(name, "");
  return isSecurityKey(name);
}
