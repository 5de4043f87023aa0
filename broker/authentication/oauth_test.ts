import { pathToFileURL } from "node:url";
import {
  STRIMZI_LOGIN,
  STRIMZI_VALIDATOR,
  UNSECURED_VALIDATOR,
} from "../../config/security/sasl_classes.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { systemRandom } from "../../lib/random.ts";
import { authenticateClient } from "../../security/sasl/client_authentication.ts";
import { SaslAuthenticationError } from "../../security/sasl/exchange.ts";
import { unsecuredToken } from "../../security/sasl/token_source.ts";
import {
  EXPECTED_CLAIMS,
  IdentityProvider,
  ISSUED_FOR_KAFKA,
  jwksOf,
  SigningKey,
} from "../../security/testing/identity_provider.ts";
import { type Configs, TestBroker } from "../../tests/support/test_broker.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";

const PREFIX = "listener.name.sasl_plaintext.oauthbearer";
const MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const KEY = new SigningKey("first");

const start = (configs: Configs) =>
  TestBroker.start({
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
    "inter.broker.listener.name": "SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "connection.failed.authentication.delay.ms": "0",
    ..."sasl.oauthbearer.jwks.endpoint.url" in configs && EXPECTED_CLAIMS,
    ...configs,
  });

function claims(extra: Record<string, unknown> = {}): Record<string, unknown> {
  const now = Math.floor(Date.now() / 1000);
  return { ...ISSUED_FOR_KAFKA, sub: "alice", iat: now, exp: now + 600, ...extra };
}

async function authenticate(node: TestBroker, token: string): Promise<WireClient> {
  const client = await node.connect();
  await authenticateClient(
    client,
    { mechanism: "OAUTHBEARER", user: "", password: token },
    systemRandom,
  );
  return client;
}

const assertDenied = (node: TestBroker, token: string) =>
  assertRejects(() => authenticate(node, token), SaslAuthenticationError, "invalid_token");

Deno.test("OAuth: a Strimzi listener accepts signed tokens and rejects unsigned ones", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  await using node = await start({
    [`${PREFIX}.sasl.server.callback.handler.class`]:
      "io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler",
    [`${PREFIX}.sasl.jaas.config`]: `${MODULE} unsecuredLoginStringClaim_sub="thePrincipalName" ` +
      `oauth.valid.issuer.uri="issuer" oauth.jwks.endpoint.uri="${provider.url}" ` +
      'oauth.username.claim="preferred_username" oauth.config.id="EXTERNAL-9094";',
  });
  const valid = claims({ iss: "issuer", typ: "Bearer", preferred_username: "alice" });
  await assertDenied(node, unsecuredToken(valid, systemClock));
  await authenticate(node, KEY.sign(valid));
});

Deno.test("OAuth: a token for another service is rejected", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  await using node = await start({ "sasl.oauthbearer.jwks.endpoint.url": provider.url });
  await assertDenied(node, KEY.sign(claims({ aud: "some-other-service" })));
  await authenticate(node, KEY.sign(claims()));
});

Deno.test("OAuth: a JWKS file is reloaded after a symlink swap, unless it is invalid", async () => {
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  await using _ = { [Symbol.asyncDispose]: () => Deno.remove(directory, { recursive: true }) };
  const link = `${directory}/jwks.json`;
  const publish = async (name: string, content: string) => {
    await Deno.writeTextFile(`${directory}/${name}`, content);
    await Deno.utime(`${directory}/${name}`, 1, 1);
    await Deno.symlink(name, `${link}.new`, { type: "file" });
    await Deno.rename(`${link}.new`, link);
  };
  const next = new SigningKey("other");
  await publish("1", jwksOf(KEY));
  await using node = await start({
    "sasl.oauthbearer.jwks.endpoint.url": pathToFileURL(link).href,
  });
  await authenticate(node, KEY.sign(claims()));
  await publish("2", jwksOf(next));
  await assertDenied(node, KEY.sign(claims()));
  await authenticate(node, next.sign(claims()));
  await publish("3", "{");
  await authenticate(node, next.sign(claims()));
  await Deno.remove(link);
  await authenticate(node, next.sign(claims()));
  await publish("4", jwksOf(next));
  await authenticate(node, next.sign(claims()));
  const failures = node.logger.lines.filter(({ message }) => message === "failed to load the JWKS");
  assertEquals(failures.length, 2);
});

Deno.test("OAuth: each start warns while unsigned tokens are accepted", async () => {
  await using node = await start({
    [`${PREFIX}.sasl.jaas.config`]: `${MODULE} unsecuredLoginStringClaim_sub="admin";`,
  });
  await authenticate(node, unsecuredToken(claims(), systemClock));
  await node.restart();
  const warnings = node.logger.lines.filter(({ message }) => message.includes("unsigned tokens"));
  assertEquals(warnings.map(({ level }) => level), ["warn", "warn"]);
});

Deno.test("OAuth: withdrawing a key from a remote JWKS closes an idle connection", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  await using node = await start({
    "sasl.oauthbearer.jwks.endpoint.url": provider.url,
    "sasl.oauthbearer.jwks.endpoint.refresh.ms": "100",
    "takhin.sasl.disconnect.revoked": "true",
  });
  const client = await authenticate(node, KEY.sign(claims()));
  provider.body = jwksOf();
  assertEquals(await client.isClosed(), true);
});

Deno.test("OAuth: nodes authenticate to each other with Strimzi's handlers", async () => {
  const token = KEY.sign(claims({ sub: "node", iss: "issuer", typ: "Bearer" }));
  // One document serves as both the JWKS and the token response.
  await using provider = new IdentityProvider(
    JSON.stringify({ keys: [KEY.jwk], access_token: token }),
  );
  const prefix = "listener.name.controller.oauthbearer";
  await using cluster = await TestCluster.start(3, () => ({
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "sasl.mechanism.controller.protocol": "OAUTHBEARER",
    [`${prefix}.sasl.server.callback.handler.class`]: STRIMZI_VALIDATOR,
    [`${prefix}.sasl.login.callback.handler.class`]: STRIMZI_LOGIN,
    [`${prefix}.sasl.jaas.config`]: `${MODULE} oauth.valid.issuer.uri="issuer" ` +
      `oauth.jwks.endpoint.uri="${provider.url}" oauth.token.endpoint.uri="${provider.url}" ` +
      'oauth.client.id="node" oauth.client.secret="secret";',
  }));
  const { peers } = cluster.nodes[0].broker!["security"];
  const connect = peers.connectTo("controllers", cluster.clientOptions.connect);
  const port = Number(TestCluster.controllerAddress(2).split(":")[1]);
  for (const status of [200, 503]) {
    provider.status = status;
    await cluster.nodes[0].broker!["security"].reconfigure();
    (await connect({ hostname: "10.0.0.1", port })).close();
  }
  assertEquals(provider.requests.some(({ body }) => body.includes("client_credentials")), true);
});

Deno.test("OAuth: a JWKS outage rejects no valid token, and /health reports it until it ends", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  provider.status = 503;
  await using node = await start({
    "sasl.oauthbearer.jwks.endpoint.url": provider.url,
    "sasl.oauthbearer.jwks.endpoint.refresh.ms": "100",
    "takhin.http.address": "127.0.0.1:0",
  });
  const token = KEY.sign(claims());
  const httpStatus = async () => {
    const headers = { authorization: `Bearer ${token}` };
    const response = await fetch(`${node.broker.httpUrl}/session`, { headers });
    await response.body?.cancel();
    return response.status;
  };
  // Without cached keys, clients get errors that they retry.
  const error = await assertRejects(() => authenticate(node, token));
  assertEquals([error instanceof SaslAuthenticationError, await httpStatus()], [false, 503]);
  for (const status of [200, 503]) {
    provider.status = status;
    await waitUntil(async () => {
      node.broker.renewKeys();
      const health = await (await fetch(`${node.broker.httpUrl}/health`)).text();
      return health.includes("the JWKS of listener") === (status === 503);
    });
    const login = { mechanism: "OAUTHBEARER", user: "", password: token };
    await authenticateClient(await authenticate(node, token), login, systemRandom);
    assertEquals(await httpStatus(), 200);
  }
});

Deno.test("OAuth: an emptied JAAS file does not lift the restrictions in it", async () => {
  const path = await Deno.makeTempFile();
  await using _ = { [Symbol.asyncDispose]: () => Deno.remove(path) };
  const entry = (options: string) => `KafkaServer { ${MODULE} ${options}; };`;
  await Deno.writeTextFile(path, entry('unsecuredValidatorRequiredScope="kafka"'));
  await using node = await start({
    [`${PREFIX}.sasl.server.callback.handler.class`]: UNSECURED_VALIDATOR,
    "java.security.auth.login.config": path,
  });
  const failuresWith = async (content: string) => {
    await Deno.writeTextFile(path, content);
    await node.broker["security"].reconfigure();
    return node.broker["security"].reloadFailures.list().length;
  };
  const token = unsecuredToken(claims(), systemClock);
  assertEquals([await failuresWith(""), await failuresWith("")], [1, 1]);
  await assertRejects(() => authenticate(node, token), SaslAuthenticationError);
  assertEquals(await failuresWith(entry("")), 0);
  await authenticate(node, token);
});
