import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { systemRandom } from "../../lib/random.ts";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { encodeFrame } from "../../peers/frames.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { AlterConfigs } from "../../protocol/messages/33_alter_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { Envelope } from "../../protocol/messages/58_envelope.ts";
import { ANONYMOUS } from "../../security/principal.ts";
import { authenticateClient } from "../../security/sasl/client_authentication.ts";
import { unsecuredToken } from "../../security/sasl/token_source.ts";
import { INEFFECTIVE_SETTINGS_MESSAGE } from "../../server/dynamic_security.ts";
import { serializePrincipal } from "../authentication/principal_serde.ts";
import { type Configs, TestBroker } from "../../tests/support/test_broker.ts";
import { WireClient } from "../../tests/support/wire_client.ts";

const BROKER = 4;
const JAAS = "listener.name.sasl.plain.sasl.jaas.config";
const plain = (user: string): string =>
  `org.apache.kafka.common.security.plain.PlainLoginModule required user_${user}="sesame";`;

const CONFIGS: Configs = {
  "listeners": ["PLAINTEXT", "SASL", "SSL", "CONTROLLER"].map((name) => `${name}://127.0.0.1:0`)
    .join(),
  "listener.security.protocol.map":
    "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
  "controller.listener.names": "CONTROLLER",
  "sasl.enabled.mechanisms": "PLAIN",
  [JAAS]: plain("alice"),
  "connection.failed.authentication.delay.ms": "0",
  "ssl.keystore.type": "PEM",
  "ssl.keystore.location": testdataPath("tls/server.pem"),
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": testdataPath("tls/ca.crt"),
};

/** Sets keys, or deletes those whose value is null. */
async function alter(
  client: WireClient,
  values: Record<string, string | null>,
  resourceName = "1",
) {
  const configs = Object.entries(values)
    .map(([name, value]) => ({ name, value, configOperation: value === null ? 1 : 0 }));
  const resources = [{ resourceType: BROKER, resourceName, configs }];
  return (await client.request(IncrementalAlterConfigs, 1, { resources })).responses[0];
}

async function replace(client: WireClient, values: Configs) {
  const configs = Object.entries(values).map(([name, value]) => ({ name, value }));
  const resources = [{ resourceType: BROKER, resourceName: "1", configs }];
  return (await client.request(AlterConfigs, 2, { resources })).responses[0];
}

function connectTo({ broker }: TestBroker, listener: string): Promise<WireClient> {
  const address = broker.boundAddresses.find((each) => each.startsWith(`${listener}://`))!;
  return WireClient.connect(Number(address.split(":").at(-1)));
}

/** Stores keys as an earlier version did: the controller trusts the broker that forwards a request. */
async function storeUnchecked(node: TestBroker, values: Configs): Promise<void> {
  const configs = Object.entries(values).map(([name, value]) => ({ name, value }));
  const body = { resources: [{ resourceType: BROKER, resourceName: "1", configs }] };
  const writer = new Writer();
  encodeFrame(AlterConfigs, 2, { correlationId: 0, clientId: null }, body, writer);
  using controller = await connectTo(node, "CONTROLLER");
  await controller.request(Envelope, 0, {
    requestData: writer.copy().subarray(4),
    requestPrincipal: serializePrincipal(ANONYMOUS),
    clientHostAddress: new Uint8Array([127, 0, 0, 1]),
  });
}

const INEFFECTIVE: Configs = {
  "ssl.client.authentication": "required",
  "strimzi.authorization.client.id": "a",
  "takhin.encryption": "true",
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "ssl.client.auth": "required",
  "sasl.jaas.config": plain("bob"),
  "sasl.enabled.mechanisms": "NTLM",
  "listener.name.ssl.ssl.client.auth": "required",
  "listener.name.ssl.ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
  "listener.name.ssl.ssl.keystore.location": "/does/not/exist",
  "listener.name.ssl.principal.builder.class": "a.B",
  "listener.name.ssl.super.users": "User:a",
  "listener.name.other.ssl.keystore.location": "/a",
  "listener.name.SASL.plain.sasl.jaas.config": plain("bob"),
  "listener.name.plaintext.plain.sasl.jaas.config": plain("bob"),
  [JAAS]: 'a.B required password="sesame";',
};

Deno.test("a dynamic security setting that would have no effect is rejected on every path", async () => {
  await using node = await TestBroker.start(CONFIGS);
  for (const listener of ["PLAINTEXT", "CONTROLLER"]) {
    using client = await connectTo(node, listener);
    for (const [key, value] of Object.entries(INEFFECTIVE)) {
      for (const send of [alter, replace]) {
        const { errorCode, errorMessage } = await send(client, { [key]: value });
        assertEquals(errorCode, ErrorCode.INVALID_REQUEST, `${listener} ${key}`);
        assert(errorMessage!.includes(key) && !errorMessage!.includes("sesame"), errorMessage!);
      }
    }
    const otherName = await alter(client, { [JAAS]: plain("bob") }, "01");
    assertEquals(otherName.errorCode, ErrorCode.INVALID_REQUEST);
    assertEquals((await alter(client, { "custom.plugin.setting": "a" })).errorCode, 0);
  }
});

Deno.test("a valid dynamic security setting takes effect, and cannot be deleted while it is needed", async () => {
  const { [JAAS]: _, ...configs } = CONFIGS;
  await using node = await TestBroker.start({
    ...configs,
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
  });
  const client = await node.connect();
  assertEquals((await alter(client, { [JAAS]: plain("bob") })).errorCode, 0);
  assertEquals((await alter(client, { "sasl.enabled.mechanisms": "PLAIN" })).errorCode, 0);
  using bob = await connectTo(node, "SASL");
  await authenticateClient(
    bob,
    { mechanism: "PLAIN", user: "bob", password: "sesame" },
    systemRandom,
  );
  assertEquals((await alter(client, { [JAAS]: null })).errorCode, ErrorCode.INVALID_REQUEST);
});

Deno.test("a stored setting that has no effect is logged, and blocks neither a start nor other changes", async () => {
  const key = "listener.name.ssl.principal.builder.class";
  const other = "listener.name.ssl.ssl.client.auth";
  await using node = await TestBroker.start(CONFIGS);
  await storeUnchecked(node, { [key]: "a.B", [other]: "required" });
  await node.restart();
  assert(JSON.stringify(node.logger.of(INEFFECTIVE_SETTINGS_MESSAGE)).includes(key));
  const client = await node.connect();
  const changes: Record<string, string | null>[] = [{ "message.max.bytes": "1000" }, {
    [other]: null,
  }, { [key]: null }];
  for (const change of changes) assertEquals((await alter(client, change)).errorCode, 0);
});

Deno.test("a dynamic JWKS URL disables unsigned tokens, even if it lacks its issuer after a restart", async () => {
  const prefix = "listener.name.sasl.oauthbearer";
  await using node = await TestBroker.start({
    ...CONFIGS,
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    [`${prefix}.sasl.jaas.config`]:
      'OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="node";',
    "sasl.oauthbearer.allow.unverified.issuer": "true",
  });
  const authenticate = async () => {
    using connection = await connectTo(node, "SASL");
    const password = unsecuredToken({ sub: "alice" }, systemClock);
    await authenticateClient(
      connection,
      { mechanism: "OAUTHBEARER", user: "", password },
      systemRandom,
    );
  };
  await authenticate();
  const jwks = { [`${prefix}.sasl.oauthbearer.jwks.endpoint.url`]: "file:/does/not/exist" };
  assertEquals((await alter(await node.connect(), jwks)).errorCode, 0);
  await assertRejects(authenticate, Error);
  // Release 0.4.0 stored a JWKS without an issuer.
  await node.restart({ configs: { "sasl.oauthbearer.allow.unverified.issuer": "false" } });
  await assertRejects(authenticate, Error);
});

Deno.test("a stored limit of a listener named SSL is not logged as a security setting", async () => {
  await using node = await TestBroker.start(CONFIGS);
  const limit = { "listener.name.ssl.max.connections": "10" };
  assertEquals((await alter(await node.connect(), limit)).errorCode, 0);
  assertEquals(node.logger.of(INEFFECTIVE_SETTINGS_MESSAGE), []);
});
