/** Recognizes the node's own environment variables, which a prefix in `takhin.connect.secret.variables` must not expose. */
import { type BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import { storeKindOf } from "../../lib/object_store/store_url.ts";
import { jaasOptions } from "../../security/jaas_config.ts";

/** The variables that the node, its runtime or the AWS SDK reads. A proxy URL may contain a password. */
const NODE_VARIABLE =
  /^(?:AWS_|TAKHIN_|KAFKA_(?!CONNECT_)|KRB5|OAUTH_|DENO_|NPM_CONFIG_|(?:HTTPS?|ALL)_PROXY$)/i;

/** These are the node's own only if its object store is in that cloud. */
const GOOGLE_VARIABLE = /^GOOGLE_APPLICATION_CREDENTIALS$/i;
const AZURE_VARIABLE = /^AZURE_(?:STORAGE_(?!ACCOUNT$)|FEDERATED_TOKEN_FILE$)/i;

/** A shorter value may be part of a secret by chance, so it must be a whole field of it. */
const SUBSTRING_LENGTH_MIN = 8;

export function isNodeVariable(config: BrokerConfig, name: string): boolean {
  return NODE_VARIABLE.test(name) || isStoreCredential(config, name);
}

/** Whether the variable may give access to the node's object store on Google Cloud or Azure. */
export function isStoreCredential(config: BrokerConfig, name: string): boolean {
  const storeKind = storeKindOf(config.text("takhin.remote.url"));
  return (storeKind === "gs" && GOOGLE_VARIABLE.test(name)) ||
    (storeKind === "az" && AZURE_VARIABLE.test(name));
}

function secretsOf(key: string, text: string): string[] {
  if (!key.endsWith("sasl.jaas.config")) return [text];
  return jaasOptions(text).filter(([option]) => option !== "username").map(([, value]) => value);
}

/** The node's config can take a secret from a variable of any name, with `${env:NAME}` or through a shell. */
export function isNodeSecret(config: BrokerConfig, variableValue: string): boolean {
  const value = variableValue.trim();
  const contains = (secret: string): boolean =>
    value.length >= SUBSTRING_LENGTH_MIN
      ? secret.includes(value)
      : secret === value || secret.split(/[\s,;:=]/).includes(value);
  return value !== "" && config.setKeys.some((key) => {
    if (brokerConfigKey(key)?.type !== "password") return false;
    const text = config.value(key)?.trim() ?? "";
    return text === value || secretsOf(key, text).some(contains);
  });
}
