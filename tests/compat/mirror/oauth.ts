/** Mirrors a Kafka listener that requires SASL extensions, with a client secret that needs URL encoding. */
import { TOKEN_ENDPOINT_LOGINS } from "../../../config/security/sasl_classes.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { unsecuredToken } from "../../../security/sasl/token_source.ts";
import { createSite, writeProperties } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { startKafka } from "../../support/processes/running_node.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { addTopic } from "../../support/topics.ts";
import type { Report } from "../report.ts";
import { Side } from "./side.ts";
import { startNode } from "./sources.ts";

const MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const SECRET = "a+b/c %~";
const EXTENSIONS = 'extension_logicalCluster="lkc-1" extension_identityPoolId="pool-1"';
const SESSION_MS = 2_000;

/** Decodes the credentials in the Basic header, as RFC 6749 (2.3.1) specifies and Keycloak does. */
function issueToken({ headers }: Request): Response {
  const encoded = atob(headers.get("authorization")!.replace("Basic ", "")).split(":")[1];
  if (new URLSearchParams(`secret=${encoded}`).get("secret") !== SECRET) {
    return Response.json({ error: "invalid_client" }, { status: 401 });
  }
  return Response.json({ access_token: unsecuredToken({ sub: "mirror" }, systemClock) });
}

/** The PLAINTEXT listener is for the test's own requests. */
async function startSource(directory: string, address: string) {
  const plain = `${HOST}:${freePort()}`;
  const controllerPort = freePort();
  const listeners = `PLAINTEXT://${plain},OAUTH://${address}`;
  const prefix = "listener.name.oauth.oauthbearer";
  const configs = {
    "listeners": `${listeners},CONTROLLER://${HOST}:${controllerPort}`,
    "advertised.listeners": listeners,
    "listener.security.protocol.map":
      "PLAINTEXT:PLAINTEXT,OAUTH:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "offsets.topic.num.partitions": "1",
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    [`${prefix}.sasl.jaas.config`]: `${MODULE} unsecuredLoginStringClaim_sub="broker";`,
    [`${prefix}.sasl.server.callback.handler.class`]: "RequiredExtensions",
    [`${prefix}.connections.max.reauth.ms`]: String(SESSION_MS),
  };
  const kafka = await startKafka(await createSite(directory, configs, 1, { controllerPort }));
  return { kafka, plain };
}

export async function oauth(report: Report, directory: string): Promise<void> {
  await using provider = Deno.serve({ hostname: HOST, port: 0, onListen() {} }, issueToken);
  const address = `${HOST}:${freePort()}`;
  const started = await startSource(`${directory}/kafka`, address);
  await using kafka = started.kafka;
  await using takhin = await startNode(`${directory}/takhin`);
  using source = new Side(started.plain);
  using target = new Side(takhin.bootstrap);
  const properties = (name: string, extensions: string, isEncoded: boolean) =>
    writeProperties(`${directory}/${name}.properties`, {
      "security.protocol": "SASL_PLAINTEXT",
      "sasl.mechanism": "OAUTHBEARER",
      "sasl.login.callback.handler.class": TOKEN_ENDPOINT_LOGINS[0],
      "sasl.oauthbearer.token.endpoint.url": `http://${HOST}:${provider.addr.port}/token`,
      "sasl.oauthbearer.header.urlencode": String(isEncoded),
      "sasl.jaas.config": `${MODULE} clientId="mirror" clientSecret="${SECRET}" ${extensions};`,
    });
  const valid = properties("valid", EXTENSIONS, true);
  const list = (path: string) =>
    runProgram(["topic", "list", "-b", address, "--command-config", path]);
  await addTopic(source.client, "orders");
  await source.produce("orders", "ab");
  await report.checkInOrder({
    async "OAuth: Kafka rejects a command without the SASL extensions"() {
      const { stderr } = await list(properties("no_extensions", "", true));
      assertMatch(stderr, /2 extensions are invalid/);
    },
    async "OAuth: the token endpoint rejects a secret that is not URL-encoded"() {
      assertMatch((await list(properties("unencoded", EXTENSIONS, false))).stderr, /status 401/);
    },
    async "OAuth: Kafka accepts a command with the extensions and the encoded secret"() {
      const { stdout, stderr } = await list(valid);
      assertMatch(stdout, /orders/, stderr);
    },
    async "OAuth: the mirror copies a topic, and re-authenticates with the extensions"() {
      await target.run(`mirror start --source ${address} --source-config ${valid}`);
      await kafka.waitForLine(/re-authenticated with the extensions/);
      await source.produce("orders", "c");
      await target.run(`mirror promote --all-topics --source-config ${valid}`);
      assertEquals(await target.read("orders"), "0a1b2c");
    },
  });
}
