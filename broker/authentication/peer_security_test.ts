import { BrokerConfig } from "../../config/broker_config.ts";
import { assertEquals, assertMatch, assertRejects } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import {
  altNames,
  authority,
  certificate,
  type TestCertificate,
} from "../../lib/testing/certificates.ts";
import { ClientConnection } from "../../peers/connection.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { type Configs, TestBroker } from "../../tests/support/test_broker.ts";
import { STRIMZI_LOGIN, TOKEN_ENDPOINT_LOGINS } from "../../config/security/sasl_classes.ts";
import {
  EXPECTED_CLAIMS,
  IdentityProvider,
  ISSUED_FOR_KAFKA,
  jwksOf,
  SigningKey,
} from "../../security/testing/identity_provider.ts";
import { SaslRecorder } from "../../security/testing/sasl_recorder.ts";
import { PeerSecurity } from "./peer_security.ts";

const TLS_FAILED = "TLS handshake with a peer failed";

const root = authority({ name: "Root" });
const genuine = certificate({ name: "node", issuer: root, extensions: [altNames("localhost")] });
const forged = certificate({ name: "localhost", issuer: authority({ name: "Root" }), version: 1 });

const configsOf = (protocol: string, identity: TestCertificate, password = "secret"): Configs => ({
  "listeners": `${protocol}://127.0.0.1:0`,
  "inter.broker.listener.name": protocol,
  "ssl.keystore.type": "PEM",
  "ssl.keystore.key": identity.key,
  "ssl.keystore.certificate.chain": identity.pem,
  "ssl.truststore.type": "PEM",
  "ssl.truststore.certificates": root.pem,
  ...protocol === "SSL" ? { "ssl.client.auth": "required" } : {
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "connection.failed.authentication.delay.ms": "0",
    "listener.name.sasl_ssl.plain.sasl.jaas.config":
      "org.apache.kafka.common.security.plain.PlainLoginModule required " +
      `username="node" password="${password}" user_node="${password}";`,
  },
});

/** The outgoing side of a node. */
function peerWith(configs: Configs, files = systemFiles) {
  const logger = new LogRecorder();
  const clock = new ManualClock();
  const options = { logger, clock, files, random: systemRandom };
  const security = new PeerSecurity(new BrokerConfig(new Map(Object.entries(configs))), options);
  const connect = security.connectTo("brokers", Deno.connect);
  const request = async ({ port }: { port: number }) => {
    const connection = await ClientConnection.connect({ host: "localhost", port, connect });
    await connection.request(Metadata, 12, { topics: [] }).finally(() => connection.close());
  };
  return { logger, clock, security, request };
}

Deno.test("peers: a forged version 1 certificate is rejected, and logged once a minute", async () => {
  await using node = await TestBroker.start(configsOf("SASL_SSL", forged));
  const { logger, clock, request } = peerWith(configsOf("SASL_SSL", genuine));
  for (const ms of [0, 1000, 1000, 60_000]) {
    clock.advance(ms);
    await assertRejects(() => request(node), Error, "certificate is rejected");
  }
  const lines = logger.of(TLS_FAILED).map(({ fields }) => fields);
  assertEquals(lines.map(({ timesBefore }) => timesBefore), [undefined, 2]);
  assertEquals(lines[0].address, `localhost:${node.port}`);
  assertMatch(String(lines[0].reason), /the server's certificate is rejected/);
});

Deno.test("peers: failed authentication is logged without the password", async () => {
  await using node = await TestBroker.start(configsOf("SASL_SSL", genuine));
  const { logger, request } = peerWith(configsOf("SASL_SSL", genuine, "outdated"));
  await assertRejects(() => request(node));
  assertEquals(logger.lines.map(({ message }) => message), ["failed to authenticate to a peer"]);
  assertEquals(JSON.stringify(logger.lines).includes("outdated"), false);
});

Deno.test("peers: a node logs that its own certificate was rejected", async () => {
  await using node = await TestBroker.start(configsOf("SSL", genuine));
  const { logger, security } = peerWith(configsOf("SSL", forged));
  const socket = await security.connectTo("brokers", Deno.connect)({
    hostname: "localhost",
    port: node.port,
  });
  await Promise.allSettled([socket.read(new Uint8Array(1))]);
  socket.close();
  assertMatch(String(logger.of(TLS_FAILED)[0].fields.reason), /rejected this client's certificate/);
});

Deno.test("peers: success and an unreachable peer are not logged as security failures", async () => {
  const { logger, request } = peerWith(configsOf("SSL", genuine));
  await using node = await TestBroker.start(configsOf("SSL", genuine));
  await request(node);
  const closed = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  closed.close();
  await assertRejects(() => request(closed.addr));
  assertEquals(logger.lines, []);
});

Deno.test("peers: a truststore that becomes unreadable leaves the old one in use", async () => {
  await using node = await TestBroker.start(configsOf("SSL", genuine));
  let content = root.pem;
  const files = {
    readFile: () => new TextEncoder().encode(content),
  } as unknown as typeof systemFiles;
  const { "ssl.truststore.certificates": _, ...configs } = configsOf("SSL", genuine);
  const { logger, security, request } = peerWith({
    ...configs,
    "ssl.truststore.location": "ca.crt",
  }, files);
  await request(node);
  content = "";
  security.invalidate();
  await request(node);
  assertMatch(String(logger.lines[0].fields.reason), /ca\.crt: it is empty/);
});

Deno.test("peers: a node sends its valid SASL extensions, also with its last token", async () => {
  const key = new SigningKey("first");
  const token = key.sign({ ...ISSUED_FOR_KAFKA, sub: "node", iat: 0, exp: 2 ** 32 });
  await using keys = new IdentityProvider(jwksOf(key));
  await using provider = new IdentityProvider(JSON.stringify({ access_token: token }));
  const prefix = "listener.name.sasl_ssl.oauthbearer";
  const options = 'clientId=a clientSecret="+" extension_pool=p extension_auth=x ' +
    `oauth.token.endpoint.uri="${provider.url}" oauth.client.id=a oauth.client.secret="%2B" ` +
    "oauth.sasl.extension.pool=p";
  const { "listener.name.sasl_ssl.plain.sasl.jaas.config": _, ...tls } = configsOf(
    "SASL_SSL",
    genuine,
  );
  for (const handler of [TOKEN_ENDPOINT_LOGINS[0], STRIMZI_LOGIN]) {
    const configs = {
      ...tls,
      "sasl.enabled.mechanisms": "OAUTHBEARER",
      "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
      "sasl.oauthbearer.jwks.endpoint.url": keys.url,
      ...EXPECTED_CLAIMS,
      "sasl.oauthbearer.token.endpoint.url": provider.url,
      [`${prefix}.sasl.oauthbearer.header.urlencode`]: "true",
      [`${prefix}.sasl.login.callback.handler.class`]: handler,
      [`${prefix}.sasl.jaas.config`]: `OAuthBearerLoginModule required ${options};`,
    };
    await using node = await TestBroker.start(configs);
    using recorder = new SaslRecorder();
    const { request } = peerWith(configs);
    for (const status of [200, 503]) {
      provider.status = status;
      await request(node);
    }
    assertEquals(recorder.messages, Array(2).fill(`n,,\x01auth=Bearer ${token}\x01pool=p\x01\x01`));
    assertEquals(provider.requests.at(-1)!.authorization, `Basic ${btoa("a:%2B")}`);
  }
});
