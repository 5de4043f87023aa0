/** The node under load: its configuration, and connections to it. All of its ports are on the loopback address. */
import { WireClient } from "../../tests/support/wire_client.ts";
import { systemRandom } from "../../lib/random.ts";
import { readTestText, testdataPath } from "../../lib/testing/testdata.ts";
import { authenticateClient } from "../../security/sasl/client_authentication.ts";
import type { Configs } from "../brokers/broker.ts";

export const HOST = "127.0.0.1";

export interface Ports {
  readonly plaintext: number;
  readonly sasl: number;
  readonly tls: number;
  readonly controller: number;
  readonly http: number;
  readonly https: number;
  readonly grpc: number;
}

export interface OverloadCase {
  readonly name: string;
  /** The target for the node's peak resident memory during the case. */
  readonly peakMibMax?: number;
  /** Returns the number of responses received, or of connections opened. */
  run(ports: Ports, secretDirectory: string): Promise<number>;
}

/** Accepts batches of 16 MiB, because LZ4 and Snappy cannot expand 1 MiB beyond the limit. */
export const LARGE_TOPIC = "large";
export const LARGE_TOPIC_CONFIGS = { "max.message.bytes": String(16 * 1024 * 1024) };

/** A large secret that connector configs may reference. */
export const SECRET_FILE = "s";
export const SECRET_BYTES = 200_000;

/** `admin` is a super user, `producer` may write to one topic, and `guest` has no ACLs. */
export type User = "admin" | "producer" | "guest";

export const passwordOf = (user: User) => `${user}-secret`;

export const basicAuthorization = (user: User): string =>
  `Basic ${btoa(`${user}:${passwordOf(user)}`)}`;

const AUTHORITY = await readTestText("tls/ca.crt");

/** The PLAINTEXT listener is added by the launcher. */
export function nodeConfigs(
  { sasl, tls, controller, http, https, grpc }: Ports,
  secretDirectory: string,
): Configs {
  const users = (["admin", "producer", "guest"] as const)
    .map((user) => `user_${user}="${passwordOf(user)}"`).join(" ");
  const credentials = `username="admin" password="${passwordOf("admin")}"`;
  const jaas =
    `org.apache.kafka.common.security.plain.PlainLoginModule required ${credentials} ${users};`;
  return {
    "listeners": `SASL_PLAINTEXT://${HOST}:${sasl},SASL_SSL://${HOST}:${tls},` +
      `CONTROLLER://${HOST}:${controller}`,
    "listener.security.protocol.map":
      "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:SASL_PLAINTEXT",
    "controller.listener.names": "CONTROLLER",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.controller.plain.sasl.jaas.config": jaas,
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas,
    "listener.name.sasl_ssl.plain.sasl.jaas.config": jaas,
    "initial.users": `admin:${passwordOf("admin")}`,
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": testdataPath("tls/server.pem"),
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin",
    "takhin.http.address": `${HOST}:${http}`,
    "takhin.grpc.address": `${HOST}:${grpc}`,
    "takhin.registry.address": `https://${HOST}:${https}`,
    "takhin.proxy.address": "",
    "takhin.connect.address": "",
    "takhin.connect.secret.dirs": secretDirectory,
    "delegation.token.secret.key": "token-secret",
  };
}

export async function connectTls(port: number): Promise<Deno.TlsConn> {
  const socket = await Deno.connect({ hostname: HOST, port });
  return await Deno.startTls(socket, { hostname: "localhost", caCerts: [AUTHORITY] });
}

export async function authenticate(client: WireClient, user: User): Promise<WireClient> {
  await authenticateClient(
    client,
    { mechanism: "PLAIN", user, password: passwordOf(user) },
    systemRandom,
  );
  return client;
}

export async function connectAs(user: User, { sasl }: Ports): Promise<WireClient> {
  const socket = await Deno.connect({ hostname: HOST, port: sasl });
  socket.setNoDelay(true);
  return await authenticate(WireClient.over(socket), user);
}
