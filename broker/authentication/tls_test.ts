import { connect as connectTcp } from "node:net";
import { connect as connectTls } from "node:tls";
import { ConfigError } from "../../config/parse.ts";
import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { systemRandom } from "../../lib/random.ts";
import { readTestText, testdataPath } from "../../lib/testing/testdata.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { logInAt } from "../../security/sasl/client_login.ts";
import { batchOfSize, fetchPartitions, produceBatch } from "../../tests/support/wire_records.ts";
import { Scraped } from "../../tests/support/scraped_metrics.ts";
import { type Configs, createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { NoAnswerError, WireClient } from "../../tests/support/wire_client.ts";

const file = (name: string) => testdataPath(`tls/${name}`);
const authority = await readTestText("tls/ca.crt");
const CONFIGS = {
  "listeners": "SSL://127.0.0.1:0",
  "inter.broker.listener.name": "SSL",
  "ssl.keystore.type": "PEM",
  "ssl.keystore.location": file("server.pem"),
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": file("ca.crt"),
};

const start = (configs: Configs = {}) => TestBroker.start({ ...CONFIGS, ...configs });

/** A client under TLS, with a certificate if one is named. */
class TlsClient implements Disposable {
  private constructor(readonly wire: WireClient) {}

  static async connect({ port }: TestBroker, certificate?: string): Promise<TlsClient> {
    const own = certificate === undefined ? undefined : await readTestText(`tls/${certificate}`);
    const keys = own === undefined ? {} : { key: own, cert: own };
    const options = { hostname: "localhost", port, caCerts: [authority], ...keys };
    return new TlsClient(WireClient.over(await Deno.connectTls(options)));
  }

  [Symbol.dispose](): void {
    this.wire[Symbol.dispose]();
  }
}

const ask = ({ wire }: TlsClient) => wire.request(Metadata, 12, { topics: null });

Deno.test("tls: large records come out of their files as they went in", async () => {
  await using node = await start();
  using client = await TlsClient.connect(node);
  await createTopic(client.wire, "t");
  const batch = batchOfSize(900_000);
  for (let i = 0; i < 3; i++) await produceBatch(client.wire, "t", batch);
  await node.restart();
  using reader = await TlsClient.connect(node);
  const [read] = await fetchPartitions(reader.wire, [{ topic: "t", offset: 0 }]);
  assertEquals(read.records!.length, 3 * batch.length);
});

Deno.test("tls: who must show a certificate is known by it, and others are not served", async () => {
  await using node = await start({
    "ssl.client.auth": "required",
    "ssl.principal.mapping.rules": "RULE:^CN=([^,]+),.*$/$1/U",
  });
  using alice = await TlsClient.connect(node, "alice.pem");
  assertEquals((await ask(alice)).brokers.length, 1);
  const [{ fields }] = node.logger.of("logged in");
  assertEquals([fields.principal, fields.mechanism], ["User:ALICE", "certificate"]);
  for (const other of ["stranger.pem", undefined]) {
    await assertRejects(async () => {
      using client = await TlsClient.connect(node, other);
      await ask(client);
    });
  }
  assertEquals(node.logger.of("logged in").length, 1);
});

Deno.test("tls: who may show a certificate is somebody with it, nobody without, refused with a bad one", async () => {
  await using node = await start({ "listener.name.ssl.ssl.client.auth": "requested" });
  using nobody = await TlsClient.connect(node);
  await ask(nobody);
  using alice = await TlsClient.connect(node, "alice.pem");
  await ask(alice);
  using stranger = await TlsClient.connect(node, "stranger.pem");
  await assertRejects(() => ask(stranger), NoAnswerError);
  assertEquals(node.logger.of("logged in").length, 1);
  assertEquals(node.logger.of("login refused").length, 1);
});

Deno.test("tls: with logins, the password counts and not the certificate", async () => {
  await using node = await start({
    "listeners": "SASL_SSL://127.0.0.1:0",
    "inter.broker.listener.name": "SASL_SSL",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "initial.users": "alice:pw",
    "ssl.client.auth": "required",
  });
  using client = await TlsClient.connect(node);
  const login = { mechanism: "SCRAM-SHA-256", user: "alice", password: "pw" };
  await logInAt(client.wire, login, systemRandom);
  assertEquals((await ask(client)).brokers.length, 1);
});

Deno.test("tls: a client without it learns nothing, and the log says why", async () => {
  await using node = await start();
  const client = await node.connect();
  await client.send(Metadata, 12, { topics: null });
  assertEquals(await client.isClosed(), true);
  assertEquals(node.logger.closeReasons, ["a client without TLS came to a listener with TLS"]);
});

Deno.test("tls: without a key that can be used, a node does not start, and says what is wrong", async () => {
  const refused = (configs: Configs) => assertRejects(() => start(configs), ConfigError);
  const { message } = await refused({ "ssl.keystore.location": "" });
  assertEquals(message, "ssl.keystore.location: it must name the key of a listener with TLS");
  const other = await refused({ "ssl.keystore.location": file("ca.crt") });
  assertEquals(other.message.endsWith("it has no private key"), true, other.message);
});

Deno.test("tls: metrics tell how long the certificate is good for, and who got in", async () => {
  const configs = { "takhin.http.address": "127.0.0.1:0", "ssl.client.auth": "requested" };
  await using node = await start(configs);
  using alice = await TlsClient.connect(node, "alice.pem");
  await ask(alice);
  using stranger = await TlsClient.connect(node, "stranger.pem");
  await assertRejects(() => ask(stranger), NoAnswerError);
  const scraped = await Scraped.from(node.broker.httpUrl!);
  const logins = (result: string) =>
    scraped.value(
      `kafka_server_socket_server_metrics_${result}_authentication_total` +
        '{listener="SSL",networkProcessor="0"}',
    );
  assertEquals([logins("successful"), logins("failed")], [1, 1]);
  const left = scraped.value('takhin_certificate_remaining_seconds{listener="SSL"}');
  assert(left > 0 && left * 1000 < Date.parse("2047-01-01"), String(left));
});

Deno.test("tls: a client whose records cannot be decrypted is no mistake of the node's", async () => {
  await using node = await start();
  const below = connectTcp(node.port, "127.0.0.1");
  const client = connectTls({ socket: below, servername: "localhost", ca: authority });
  const closed = new Promise((resolve) => client.once("close", resolve));
  for (const socket of [below, client]) socket.on("error", () => {});
  client.write(Uint8Array.of(0, 0, 0, 10, 0, ApiVersions.key, 0, 0, 0, 0, 0, 1, 255, 255));
  client.once("data", () => below.write(Uint8Array.of(23, 3, 3, 0, 20, ...Array(20))));
  await closed;
  assertEquals(node.logger.of("connection failed unexpectedly"), []);
  assertEquals(node.logger.of("connection closed").length, 1);
});
