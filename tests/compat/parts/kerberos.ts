/**
 * `kerberos`: nodes, the CLI and the clients that support GSSAPI authenticate with tickets from a
 * real KDC.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { systemRandom } from "../../../lib/random.ts";
import { testdataPath } from "../../../lib/testing/testdata.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { run } from "../../support/processes/run.ts";
import { startTakhin } from "../../support/processes/running_node.ts";
import { takhinInvocation } from "../../support/processes/takhin.ts";
import { installedWriters, PARTITIONS, roundTrip } from "../clients/round_trip.ts";
import { type ClientSecurity, javaProperties } from "../clients/security.ts";
import { installPythonGssapi } from "../install/mod.ts";
import { hasKerberos } from "../install/system.ts";
import { KerberosRealm, REALM } from "../kerberos_realm.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { renewCertificate } from "../renewal.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

/** Service tickets are issued for a host name. */
const HOST_NAME = "localhost";
const NODE_PRINCIPAL = `kafka/${HOST_NAME}`;
/** A super user. */
const ALICE = "alice";
/** A user without permissions. */
const BOB = "bob";

/** Neither kafkajs nor the librdkafka in confluent-kafka's wheels supports GSSAPI. */
const CLIENTS = ["java", "kcat", "franz-go", "kafka-python"];

const newPorts = () => ({ SASL_PLAINTEXT: freePort(), SASL_SSL: freePort() });
/** The ports of the first node, which is the bootstrap server. */
const PORTS = newPorts();
const CLUSTER_ID = randomUuid(systemRandom);
const CONTROLLER_PORT = freePort();
type Protocol = keyof typeof PORTS;

/**
 * Node 1 is also the controller. Node 2 authenticates to it, and both authenticate to each other to
 * replicate.
 */
function configs(id: number, realm: KerberosRealm, certificate: string): Record<string, string> {
  const ports = Object.entries(id === 1 ? PORTS : newPorts());
  const listeners = (host: string) => ports.map(([name, port]) => `${name}://${host}:${port}`);
  const controller = id === 1 ? [`CONTROLLER://${HOST}:${CONTROLLER_PORT}`] : [];
  const jaasConfig = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true " +
    `storeKey=true keyTab="${
      realm.keytabOf(NODE_PRINCIPAL)
    }" principal="${NODE_PRINCIPAL}@${REALM}";`;
  return {
    "cluster.id": CLUSTER_ID,
    "node.id": String(id),
    "process.roles": id === 1 ? "broker,controller" : "broker",
    "listeners": [...listeners(HOST), ...controller].join(),
    "advertised.listeners": listeners(HOST_NAME).join(),
    "listener.security.protocol.map":
      "SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:SASL_PLAINTEXT",
    "controller.quorum.voters": `1@${HOST_NAME}:${CONTROLLER_PORT}`,
    "inter.broker.listener.name": "SASL_PLAINTEXT",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": certificate,
    "sasl.enabled.mechanisms": "GSSAPI",
    "sasl.kerberos.service.name": "kafka",
    "listener.name.sasl_plaintext.gssapi.sasl.jaas.config": jaasConfig,
    "listener.name.sasl_ssl.gssapi.sasl.jaas.config": jaasConfig,
    "listener.name.controller.gssapi.sasl.jaas.config": jaasConfig,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": `User:kafka;User:${ALICE}`,
    "num.partitions": String(PARTITIONS),
    "default.replication.factor": "2",
    "min.insync.replicas": "2",
  };
}

export async function kerberos(report: Report): Promise<void> {
  if (!await hasKerberos()) {
    return report.skip(
      "Kerberos authentication",
      "the Debian packages for the KDC are not installed",
    );
  }
  const directory = await emptyDirectory(dataDirectory("kerberos"));
  const realmDirectory = await emptyDirectory(joinPath(directory, "realm"));
  await using realm = await KerberosRealm.start(realmDirectory, [NODE_PRINCIPAL, ALICE, BOB]);
  const certificate = joinPath(directory, "server.pem");
  await Deno.copyFile(testdataPath("tls/server.pem"), certificate);
  const start = async (id: number) => {
    const site = await createSite(
      joinPath(directory, `node-${id}`),
      configs(id, realm, certificate),
    );
    return await startTakhin(site, { KRB5_CONFIG: realm.config });
  };
  await using node = await start(1);
  await using other = await start(2);

  const python = await pythonEnvironment(report);
  const writers = installedWriters(report)
    .filter(({ name }) => CLIENTS.includes(name) && (name !== "kafka-python" || python !== null));
  const securityOf = (user: string, protocol: Protocol): ClientSecurity => ({
    protocol,
    sasl: { mechanism: "GSSAPI", user: `${user}@${REALM}`, password: realm.keytabOf(user) },
    environment: { ...realm.environmentOf(user), ...python },
  });
  const checkAll = (protocol: Protocol, label: string) => {
    const security = securityOf(ALICE, protocol);
    const trip = {
      bootstrap: `${HOST_NAME}:${PORTS[protocol]}`,
      security,
      label,
      directory,
    };
    return Promise.all(
      writers.map((writer) =>
        report.check(`${writer.name} ${label}`, () => roundTrip(writer, trip))
      ),
    );
  };
  const command = (user: string, ...args: string[]) =>
    runCommand(securityOf(user, "SASL_PLAINTEXT"), directory, args);

  await checkAll("SASL_PLAINTEXT", "without TLS");
  await report.check("requests are authorized as the Kerberos principal", async () => {
    const created = await command(ALICE, "topic", "create", "hers");
    requireSame(String(created.code), "0", created.stderr);
    const { stderr } = await command(BOB, "topic", "create", "his");
    requireTrue(stderr.includes("TOPIC_AUTHORIZATION_FAILED"), stderr);
  });
  if (!report.isSmall) {
    await checkAll("SASL_SSL", "over TLS");
    await report.check(
      "SIGHUP reloads the certificate",
      () => renewCertificate(certificate, PORTS.SASL_SSL, () => Deno.kill(node.pid, "SIGHUP")),
    );
    await checkAll("SASL_SSL", "over TLS after the reload");
  }
  await report.check("the nodes shut down gracefully", async () => {
    await other.stop();
    await node.stop();
  });
}

/**
 * Returns the environment in which kafka-python finds the gssapi package, or null if it is skipped.
 */
async function pythonEnvironment(report: Report): Promise<Record<string, string> | null> {
  if (report.isSmall) {
    report.notRun("kafka-python, TLS");
    return null;
  }
  try {
    return { PYTHONPATH: await installPythonGssapi(report.note.bind(report)) };
  } catch (error) {
    report.skip("kafka-python", `failed to build the gssapi package: ${error}`);
    return null;
  }
}

/** Runs a Takhin CLI command. */
async function runCommand(security: ClientSecurity, directory: string, args: readonly string[]) {
  const file = joinPath(directory, "client.properties");
  await Deno.writeTextFile(file, javaProperties(security));
  const options = ["-b", `${HOST_NAME}:${PORTS.SASL_PLAINTEXT}`, "--command-config", file];
  return await run(
    ...takhinInvocation([...args, ...options], { environment: security.environment }),
  );
}
