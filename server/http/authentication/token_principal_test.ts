import { STRIMZI_VALIDATOR } from "../../../config/security/sasl_classes.ts";
import { ConfigError } from "../../../config/parse.ts";
import { systemRandom } from "../../../lib/random.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { authenticateClient } from "../../../security/sasl/client_authentication.ts";
import {
  EXPECTED_CLAIMS,
  IdentityProvider,
  ISSUED_FOR_KAFKA,
  jwksOf,
  SigningKey,
} from "../../../security/testing/identity_provider.ts";
import { oauthGuideSettings } from "../../../tests/support/guides/oauth_guides.ts";
import { SECURED } from "../../../tests/support/secured_broker.ts";
import { type Configs, TestBroker } from "../../../tests/support/test_broker.ts";

const CLAIM = "takhin.http.principal.claim";
const JWKS_URL = "sasl.oauthbearer.jwks.endpoint.url";
const PREFIX = "listener.name.sasl_plaintext.oauthbearer";
const MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const KEY = new SigningKey("first");

/** It is a super user, so that a Kafka client with its principal differs from all others. */
const APPLICATION = "application-1";

function start(provider: IdentityProvider, configs: Configs): Promise<TestBroker> {
  return TestBroker.start({
    ...SECURED,
    "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
    "super.users": `User:admin;User:${APPLICATION}`,
    ...EXPECTED_CLAIMS,
    ...configs,
    [JWKS_URL]: provider.url,
  }, { httpAddress: "127.0.0.1:0" });
}

function sign(claims: object): string {
  const now = Math.floor(Date.now() / 1000);
  return KEY.sign({ ...ISSUED_FOR_KAFKA, sub: "id-1", iat: now, exp: now + 600, ...claims });
}

const bearer = (claims: object) => ({ authorization: `Bearer ${sign(claims)}` });

/** Returns the caller's principal, or the status of the rejection. */
async function principalOf({ broker }: TestBroker, headers: HeadersInit): Promise<string | number> {
  const response = await fetch(`${broker.httpUrl}/session`, { headers });
  const { principal } = await response.json();
  return response.ok ? principal : response.status;
}

/** Returns whether the Kafka listener gives the token the permissions of `APPLICATION`. */
async function isApplicationOverKafka(node: TestBroker, claims: object): Promise<boolean> {
  const client = await node.connect();
  const credentials = { mechanism: "OAUTHBEARER", user: "", password: sign(claims) };
  await authenticateClient(client, credentials, systemRandom);
  const request = { topics: [], includeClusterAuthorizedOperations: true };
  const { clusterAuthorizedOperations } = await client.request(Metadata, 9, request);
  return clusterAuthorizedOperations > 0;
}

Deno.test("token principal: the single sign-on guide keeps the principals of the OAuth guide's applications", async () => {
  const { oauth, sso } = await oauthGuideSettings();
  await using provider = new IdentityProvider(jwksOf(KEY));
  await using node = await start(provider, oauth);
  const iss = oauth["sasl.oauthbearer.expected.issuer"];
  const onlySubject = { iss, aud: "kafka", sub: APPLICATION };
  const ofKeycloak = { ...onlySubject, preferred_username: "service-account-billing" };
  const assertUnchanged = async () => {
    for (const claims of [onlySubject, ofKeycloak]) {
      assertEquals(await isApplicationOverKafka(node, claims), true);
      const withRole = bearer({ ...claims, groups: ["kafka-applications"] });
      assertEquals(await principalOf(node, withRole), `User:${APPLICATION}`);
    }
  };
  await assertUnchanged();
  await node.restart({ configs: { ...sso, [JWKS_URL]: provider.url } });
  await assertUnchanged();
  const user = { iss, aud: "takhin-console", console_user: "vera", groups: ["kafka-viewers"] };
  assertEquals(await principalOf(node, bearer(user)), "User:sso/vera");
});

Deno.test("token principal: the claim applies to HTTP and its sessions, but not to Kafka clients", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  await using node = await start(provider, { [CLAIM]: "name" });
  const claims = { sub: APPLICATION, name: "vera" };
  assertEquals(await principalOf(node, bearer(claims)), "User:sso/vera");
  assertEquals(await isApplicationOverKafka(node, claims), true);
  assertEquals(await isApplicationOverKafka(node, { name: APPLICATION }), false);
  const url = `${node.broker.httpUrl}/session`;
  const response = await fetch(url, { method: "POST", headers: bearer(claims) });
  await response.body?.cancel();
  const [cookie] = response.headers.getSetCookie()[0].split(";");
  assertEquals(await principalOf(node, { cookie }), "User:sso/vera");
});

Deno.test("token principal: the claim cannot name an application, a super user or a user with a password", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  await using node = await start(provider, { [CLAIM]: "name" });
  for (const name of [APPLICATION, "admin", "bob", "ANONYMOUS"]) {
    assertEquals(await principalOf(node, bearer({ name })), `User:sso/${name}`);
  }
  const password = { authorization: `Basic ${btoa("bob:bob-secret")}` };
  assertEquals(await principalOf(node, password), "User:bob");
});

Deno.test("token principal: a claim that is empty or not a string is rejected, and the reason is logged", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  await using node = await start(provider, { [CLAIM]: "name" });
  for (const name of ["", " ", null, 7, false, ["vera"], {}]) {
    assertEquals(await principalOf(node, bearer({ name })), 401, JSON.stringify(name));
  }
  assertEquals(
    node.logger.lines.find(({ message }) => message === "login refused")?.fields.reason,
    `${CLAIM}: the token's "name" claim is missing, empty or not a string`,
  );
});

Deno.test("token principal: without the key or the claim, the listener's principal applies", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const listeners: Configs[] = [
    { "sasl.oauthbearer.sub.claim.name": "client" },
    { [`${PREFIX}.sasl.oauthbearer.sub.claim.name`]: "client" },
    {
      [`${PREFIX}.sasl.server.callback.handler.class`]: STRIMZI_VALIDATOR,
      [`${PREFIX}.sasl.jaas.config`]: `${MODULE} oauth.jwks.endpoint.uri="${provider.url}" ` +
        'oauth.valid.issuer.uri="issuer" oauth.username.claim="client";',
    },
  ];
  const application = { iss: "issuer", typ: "Bearer", client: "billing" };
  const user = { ...application, name: "vera" };
  for (const listener of listeners) {
    await using node = await start(provider, listener);
    assertEquals(await principalOf(node, bearer(user)), "User:billing");
    await node.restart({ configs: { [CLAIM]: "name" } });
    assertEquals(await principalOf(node, bearer(application)), "User:billing");
    assertEquals(await principalOf(node, bearer(user)), "User:sso/vera");
    assertEquals(await principalOf(node, bearer({ ...user, client: undefined })), 401);
  }
});

Deno.test("token principal: an empty or ineffective key stops the start", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const cases: [Configs, string][] = [
    [{ [CLAIM]: "" }, "empty"],
    [{ [CLAIM]: "name", "sasl.enabled.mechanisms": "PLAIN" }, "requires a client listener"],
    [{ [`listener.name.sasl_plaintext.${CLAIM}`]: "name" }, CLAIM],
  ];
  for (const [configs, message] of cases) {
    await assertRejects(() => start(provider, configs), ConfigError, message);
  }
});
