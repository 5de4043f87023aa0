import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { ConfigError } from "../../config/parse.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { keyOfVariable } from "./environment.ts";
import { environmentName } from "./keys.ts";
import { collectConfig } from "./file_source.ts";

const LISTENERS = ["SASL://:1,SASL_SSL://:2,PLAIN-9092://:3", "A:SSL,A_PLAIN:SSL,X_Y:SSL,X-Y:SSL"];

Deno.test("environmentName() and keyOfVariable() are inverses", () => {
  const prefixed = ["sasl", "sasl_ssl", "plain-9092", "a", "a_plain", "x_y", "x-y", "http", "other"]
    .flatMap((listener) =>
      ["ssl.key.password", "plain.sasl.jaas.config", "scram-sha-512.sasl.jaas.config"]
        .map((key) => `listener.name.${listener}.${key}`)
    );
  for (const key of [...Object.keys(BROKER_CONFIGS), ...prefixed]) {
    assertEquals(keyOfVariable(environmentName(key), LISTENERS), key);
  }
});

Deno.test("keyOfVariable() matches single underscores with configured names", () => {
  const keys = {
    SASL_SSL_CLIENT_AUTH: "sasl.ssl.client.auth",
    SASL_SSL_SSL_CLIENT_AUTH: "sasl_ssl.ssl.client.auth",
    SASL_SSL_SCRAM_SHA_256_SASL_JAAS_CONFIG: "sasl_ssl.scram-sha-256.sasl.jaas.config",
    SASL_SSL_SCRAM___SHA___256_SASL_JAAS_CONFIG: "sasl_ssl.scram-sha-256.sasl.jaas.config",
    PLAIN_9092_PLAIN_SASL_JAAS_CONFIG: "plain-9092.plain.sasl.jaas.config",
  };
  for (const [variable, key] of Object.entries(keys)) {
    const found = keyOfVariable(`TAKHIN_LISTENER_NAME_${variable}`, LISTENERS);
    assertEquals(found, `listener.name.${key}`);
  }
});

Deno.test("keyOfVariable() rejects a variable that matches two keys", () => {
  for (const rest of ["X_Y_SSL_CLIENT_AUTH", "A_PLAIN_CONNECTIONS_MAX_REAUTH_MS"]) {
    const variable = `TAKHIN_LISTENER_NAME_${rest}`;
    assertThrows(() => keyOfVariable(variable, LISTENERS), ConfigError, "could set");
  }
});

Deno.test("two variables must not set one key to different values", () => {
  const environment = {
    TAKHIN_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH: "required",
    TAKHIN_LISTENER_NAME_SASL__SSL_SSL_CLIENT_AUTH: "none",
  };
  const sources = { file: undefined, settings: [], environment, warn() {} };
  assertThrows(() => collectConfig(sources), ConfigError, "different values");
});
