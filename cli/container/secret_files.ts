/** The keystore and credential files of Apache's and Confluent's images. */
import type { Draft } from "./draft.ts";

const SECRETS = "/etc/kafka/secrets";

/** Each variable names a file in `SECRETS`. The key gets the file's path or its contents. */
const SECRET_VARIABLES: readonly (readonly [variable: string, key: string])[] = [
  ["KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"],
  ["KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"],
  ["KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"],
  ["KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"],
  ["KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"],
];

export function applySecretFiles(draft: Draft): void {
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
