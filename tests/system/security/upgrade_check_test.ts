/** `config check` accepts the security guide of 0.4.0, and names the key of each later refusal. */
import { run } from "../../../cli/testing/run.ts";
import { ConfigError } from "../../../config/parse.ts";
import { UNSECURED_VALIDATOR } from "../../../config/security/sasl_classes.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { IdentityProvider, jwksOf } from "../../../security/testing/identity_provider.ts";
import { Credentials } from "../../support/credentials.ts";
import { forMachine, guideBlocks, GuideReader } from "../../support/guides/security_guide.ts";
import { type Configs, TestBroker } from "../../support/test_broker.ts";

/** These are the files of docs/security/ in release 0.4.0. They must not change. */
const ONE_NODE = `# takhin.yaml
listeners: SASL_SSL://localhost:9092
sasl.enabled.mechanisms: SCRAM-SHA-512
ssl.keystore.type: PEM
ssl.keystore.location: server.pem
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:admin
`;

const THREE_NODES = `# server.properties
node.id=1
advertised.listeners=CLIENT://kafka-1.example.org:9092,CONTROLLER://kafka-1.example.org:9093,INTERNAL://kafka-1.example.org:9094
ssl.keystore.location=kafka-1.pem

process.roles=broker,controller
controller.quorum.voters=1@kafka-1.example.org:9093,2@kafka-2.example.org:9093,3@kafka-3.example.org:9093
cluster.id=q1Sh-9_ISia_zwGINzRvyQ
log.dirs=/var/lib/takhin
default.replication.factor=3
min.insync.replicas=2

listeners=CLIENT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093,INTERNAL://0.0.0.0:9094
listener.security.protocol.map=CLIENT:SASL_SSL,CONTROLLER:SSL,INTERNAL:SSL
controller.listener.names=CONTROLLER
inter.broker.listener.name=INTERNAL
sasl.enabled.mechanisms=SCRAM-SHA-512

ssl.keystore.type=PEM
ssl.truststore.type=PEM
ssl.truststore.location=ca.crt
listener.name.controller.ssl.client.auth=required
listener.name.internal.ssl.client.auth=required

authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:CN=kafka-1;User:CN=kafka-2;User:CN=kafka-3
`;

const OAUTH = `sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url=https://login.example.org/realms/main/protocol/openid-connect/certs
sasl.oauthbearer.expected.issuer=https://login.example.org/realms/main
sasl.oauthbearer.expected.audience=kafka
`;

Deno.test("upgrade: the configs of the security guide of 0.4.0 pass config check without a warning", async () => {
  await using reader = await GuideReader.create();
  const check = async (file: string, name: string): Promise<void> => {
    const output = await reader.follow([file, `takhin config check --config ${name} 2>&1`]);
    assertEquals(/^The configuration is valid[^\n]*\n$/.test(output), true, output);
  };
  await reader.follow(await guideBlocks("Secure one node", "1. Create certificates"));
  await check(ONE_NODE, "takhin.yaml");
  await reader.follow(await guideBlocks("Secure three nodes", "1. Create certificates"));
  await check(forMachine(THREE_NODES, 1), "server.properties");
  await check(THREE_NODES.replace(/^sasl\.enabled.*\n/m, OAUTH), "server.properties");
});

const OAUTH_LISTENER = {
  "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
  "sasl.enabled.mechanisms": "OAUTHBEARER",
};
const PREFIX = "listener.name.sasl_plaintext.";
const JWKS = "sasl.oauthbearer.jwks.endpoint.url";
const ISSUER = "sasl.oauthbearer.expected.issuer";
const AUDIENCE = "sasl.oauthbearer.expected.audience";

const check = (configs: Configs) =>
  run("config", "check", ...Object.entries(configs).flatMap((each) => ["--set", each.join("=")]));

Deno.test("upgrade: config check fails with the key that stops a node which 0.4.0 started", async () => {
  await using provider = new IdentityProvider(jwksOf());
  const oauth = { ...OAUTH_LISTENER, [JWKS]: provider.url };
  const cases: [configs: Configs, key: string, fix: Configs][] = [
    [{ "super.users": "User:admin" }, "super.users", { "super.users": "" }],
    [
      { "allow.everyone.if.no.acl.found": "false" },
      "allow.everyone.if.no.acl.found",
      { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" },
    ],
    [{ ...oauth, [AUDIENCE]: "kafka" }, ISSUER, { [ISSUER]: "issuer" }],
    [oauth, ISSUER, { [`${PREFIX}oauthbearer.${ISSUER}`]: "issuer" }],
    [
      { ...oauth, [AUDIENCE]: "kafka" },
      ISSUER,
      { "sasl.oauthbearer.allow.unverified.issuer": "true" },
    ],
  ];
  for (const [configs, key, fix] of cases) {
    const { message } = await assertRejects(
      () => TestBroker.start(configs),
      ConfigError,
      `${key}: `,
    );
    const { code, err } = await check(configs);
    assertEquals(code, 2, key);
    for (const text of [message, ...Object.keys(fix)]) assertStringIncludes(err, text);
    assertEquals((await check({ ...configs, ...fix })).code, 0, key);
  }
});

Deno.test("upgrade: config check names the key that a stored JWKS lacks", async () => {
  await using provider = new IdentityProvider(jwksOf());
  const configs = {
    ...OAUTH_LISTENER,
    [`${PREFIX}oauthbearer.sasl.server.callback.handler.class`]: UNSECURED_VALIDATOR,
  };
  // The node stores the JWKS without an issuer, as 0.4.0 did by default.
  const lenient = { ...configs, "sasl.oauthbearer.allow.unverified.issuer": "true" };
  await using node = await TestBroker.start(lenient);
  using credentials = new Credentials(node.broker);
  await credentials.setConfig(PREFIX + JWKS, provider.url);
  const { err } = await check({ ...configs, "log.dirs": node.directory });
  assertStringIncludes(err, `would not apply its dynamic security configs: ${PREFIX}`);
  assertStringIncludes(err, `${ISSUER}: must be set`);
});

Deno.test("upgrade: config check warns until local HTTP clients can have an API key", async () => {
  const configs = {
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "initial.users": "admin:admin-secret",
  };
  await using node = await TestBroker.start(configs);
  const warnings = async () => (await check({ ...configs, "log.dirs": node.directory })).err;
  assertStringIncludes(await warnings(), "takhin.http.auth: local HTTP clients must log in");
  using credentials = new Credentials(node.broker);
  await credentials.createKey("prometheus");
  assertEquals(await warnings(), "");
});
