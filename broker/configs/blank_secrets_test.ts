import { tokenSecret } from "../../cluster/controller/delegation_tokens.ts";
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { hasEncryptionKeys } from "../../config/internal_topics.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { authority } from "../../lib/testing/certificates.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { parseInitialUsers } from "../../security/initial_users.ts";
import { readSaslCredentials } from "../../security/sasl/client_config.ts";
import { SaslAuthenticationError } from "../../security/sasl/exchange.ts";
import { plainExchange, plainMessage } from "../../security/sasl/plain.ts";
import { readClientTls, readTlsSettings } from "../../security/tls/settings.ts";

type Configs = Readonly<Record<string, string>>;
type Check = (configs: Configs, blank: string) => unknown;

const configOf = (configs: Configs) =>
  new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));

function sourceOf(configs: Configs) {
  const config = ListenerConfig.ofClient(configOf(configs));
  return { config, files: systemFiles, clock: new ManualClock(), clientAuth: "none" } as const;
}

const IDENTITY = authority({ name: "blank" });

const failsListener: Check = (configs) => {
  const valid = {
    "ssl.keystore.key": IDENTITY.key,
    "ssl.keystore.certificate.chain": IDENTITY.pem,
  };
  return assertRejects(() => readTlsSettings(sourceOf({ ...valid, ...configs })), ConfigError);
};

/** Null marks a password that only opens a local file, so that a blank one grants no access. */
const CHECKS: Readonly<Record<string, Check | null>> = {
  "ssl.key.password": null,
  "ssl.keystore.password": null,
  "ssl.truststore.password": null,
  "sasl.oauthbearer.assertion.private.key.passphrase": null,
  "ssl.keystore.key": failsListener,
  "ssl.keystore.certificate.chain": failsListener,
  "ssl.truststore.certificates": (configs) =>
    assertRejects(() => readClientTls(sourceOf(configs)), ConfigError, "empty"),
  "delegation.token.secret.key": (configs) => assertEquals(tokenSecret(configOf(configs)), null),
  "takhin.mirror.credentials": (configs) => assertThrows(() => configOf(configs), ConfigError),
  "takhin.encryption.keys": (configs) => assert(!hasEncryptionKeys(configOf(configs))),
  "initial.users"(configs, blank) {
    assertEquals(parseInitialUsers(configOf(configs).string("initial.users")).size, 0);
    assertThrows(() => configOf({ "initial.users": `a:${blank};b:c` }), ConfigError);
  },
  async "sasl.jaas.config"(_, blank) {
    for (const text of [blank, `PlainLoginModule required username=a password="${blank}";`]) {
      const source = sourceOf({ "sasl.jaas.config": text });
      await assertRejects(() => readSaslCredentials("PLAIN", source), ConfigError);
    }
    const exchange = plainExchange(new Map([["a", blank]]));
    assertThrows(() => exchange.next(plainMessage("a", blank)), SaslAuthenticationError);
  },
  "sasl.oauthbearer.client.credentials.client.secret"(configs) {
    const source = sourceOf({
      "sasl.jaas.config": "OAuthBearerLoginModule required clientId=a;",
      "sasl.oauthbearer.token.endpoint.url": "https://provider.invalid/token",
      ...configs,
    });
    return assertRejects(() => readSaslCredentials("OAUTHBEARER", source), ConfigError, "blank");
  },
};

for (const [name, { type }] of Object.entries(BROKER_CONFIGS)) {
  const check = CHECKS[name];
  if (type !== "password" || check === null) continue;
  Deno.test(`a blank ${name} is never used as a secret`, async () => {
    assert(check !== undefined, `decide what a blank ${name} means, and add it to CHECKS`);
    for (const blank of ["", " ", " \t"]) await check({ [name]: blank }, blank);
  });
}
