/** The invalid security settings with which a node does not start. The checks bind no port. */
import { generateKeyPairSync } from "node:crypto";
import { ConfigError } from "../../config/parse.ts";
import { PRINCIPAL_CLAIM_KEY } from "../../config/security/token_roles.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { authority, certificate } from "../../lib/testing/certificates.ts";
import { checkStart } from "../../server/start_broker.ts";
import { plainJaas } from "../../tests/support/credentials.ts";
import type { Configs } from "../../tests/support/test_broker.ts";

const identity = certificate({ name: "node", issuer: authority({ name: "CA" }) });

const TLS: Configs = {
  "listeners": "SSL://127.0.0.1:0",
  "inter.broker.listener.name": "SSL",
  "ssl.keystore.type": "PEM",
  "ssl.keystore.key": identity.key,
  "ssl.keystore.certificate.chain": identity.pem,
};

/** One of two controllers, which use SASL between them. */
const CONTROLLER: Configs = {
  "node.id": "1",
  "cluster.id": "SBPLDKBhRv-bnLLGkySCcg",
  "process.roles": "controller",
  "listeners": "CONTROLLER://127.0.0.1:9093",
  "controller.listener.names": "CONTROLLER",
  "controller.quorum.voters": "1@127.0.0.1:9093,2@127.0.0.1:9094",
  "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT",
  "sasl.enabled.mechanisms": "PLAIN",
  "listener.name.controller.plain.sasl.jaas.config": plainJaas({ node: "secret" }, "node"),
};

interface InvalidSetting {
  readonly reason: string;
  readonly base?: Configs;
  readonly key: string;
  readonly value: string;
  /** A part of the error message. */
  readonly text: string;
}

const INVALID_SETTINGS: readonly InvalidSetting[] = [
  {
    reason: "the inter-broker protocol is stronger than every listener",
    key: "security.inter.broker.protocol",
    value: "SSL",
    text: "does not use TLS",
  },
  {
    reason: "a listener without SASL would ignore a protection",
    key: "listener.name.plaintext.connections.max.reauth.ms",
    value: "1000",
    text: "does not use SASL",
  },
  {
    reason: "no listener would read an OAuth claim",
    key: PRINCIPAL_CLAIM_KEY,
    value: "email",
    text: "requires a client listener with OAUTHBEARER",
  },
  {
    reason: "a principal mapping rule is malformed",
    base: TLS,
    key: "ssl.principal.mapping.rules",
    value: "RULE:",
    text: "ssl.principal.mapping.rules",
  },
  {
    reason: "controllers would use SCRAM",
    base: CONTROLLER,
    key: "sasl.mechanism.controller.protocol",
    value: "SCRAM-SHA-256",
    text: "controllers cannot use SCRAM-SHA-256",
  },
];

for (const { reason, base, key, value, text } of INVALID_SETTINGS) {
  Deno.test(`node config: is rejected if ${reason}`, async () => {
    const error = await assertRejects(
      () => checkStart({ config: { ...base, [key]: value } }),
      ConfigError,
      text,
    );
    assertEquals(error.key, key);
  });
}

Deno.test("node config: is rejected if the TLS library does not accept the key", async () => {
  const { key, pem } = certificate({
    name: "node",
    issuer: authority({ name: "CA" }),
    ...generateKeyPairSync("rsa", { modulusLength: 512 }),
  });
  const config = { ...TLS, "ssl.keystore.key": key, "ssl.keystore.certificate.chain": pem };
  await assertRejects(
    () => checkStart({ config }),
    ConfigError,
    "failed to load the key and certificate",
  );
});
