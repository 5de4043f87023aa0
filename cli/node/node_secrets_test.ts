import { ConfigError } from "../../config/parse.ts";
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { collectConfig } from "../config/file_source.ts";
import { configValues } from "../config/sources.ts";
import { type SplitConfigs, splitSecrets } from "./node_secrets.ts";

const PUBLIC = {
  "listeners": "MY_CLIENTS-1://127.0.0.1:9092",
  "listener.security.protocol.map": "MY_CLIENTS-1:SASL_SSL",
};
const SECRETS = {
  "initial.users": "admin:change-me",
  "ssl.keystore.password": "store-password",
  "delegation.token.secret.key": "token-secret",
  "takhin.encryption.keys": `k=${new Uint8Array(32).toBase64()}`,
  "listener.name.my_clients-1.scram-sha-512.sasl.jaas.config": "ScramLoginModule required;",
};

/** The configuration as a node reads it, without the provider of the secrets. */
function readByNode({ configs, environment }: SplitConfigs): Record<string, string> {
  const settings = Object.entries(configs);
  const rawConfig = collectConfig({ file: undefined, settings, environment, warn: () => {} });
  const { "config.providers": _, ...values } = configValues(rawConfig);
  return values;
}

Deno.test("node secrets: move to the environment, from which a node reads them unchanged", () => {
  const split = splitSecrets({ ...PUBLIC, ...SECRETS, "config.providers": "file" });
  const written = JSON.stringify(split.configs);
  for (const secret of Object.values(SECRETS)) assert(!written.includes(secret), written);
  assertEquals(readByNode(split), { ...PUBLIC, ...SECRETS });
});

Deno.test("node secrets: a node does not start from its file without them", () => {
  const { configs } = splitSecrets({ ...PUBLIC, ...SECRETS });
  assertThrows(() => readByNode({ configs, environment: {} }), ConfigError);
});

Deno.test("node secrets: a large value fits Linux's limit of 128 KiB per environment variable", () => {
  const large = { "ssl.truststore.certificates": "a\u{1F511}".repeat(100_000) };
  const split = splitSecrets(large);
  for (const value of Object.values(split.environment)) {
    assert(value.isWellFormed() && new TextEncoder().encode(value).length < 127 * 1024);
  }
  assertEquals(readByNode(split), large);
});
