/**
 * `authentication`: each client authenticates with each method, produces records and consumes them.
 * The TLS methods run again after the node reloads its certificate without a restart.
 */
import { systemClock } from "../../../lib/async/clock.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { testdataPath } from "../../../lib/testing/testdata.ts";
import { systemRandom } from "../../../lib/random.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { unsecuredToken } from "../../../security/sasl/token_source.ts";
import { secureConnect } from "../../../security/secure_connect.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { startTakhin } from "../../support/processes/running_node.ts";
import { installedWriters, PARTITIONS, roundTrip } from "../clients/round_trip.ts";
import type { ClientSecurity } from "../clients/security.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { renewCertificate } from "../renewal.ts";
import type { Report } from "../report.ts";

const USER = { user: "alice", password: "alice-secret" };

const DAY_S = 24 * 60 * 60;
const TOKEN = unsecuredToken({ sub: USER.user, exp: Date.now() / 1000 + DAY_S }, systemClock);

const MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"] as const;

const METHODS: Readonly<Record<string, ClientSecurity>> = Object.fromEntries([
  ["a client certificate", { protocol: "SSL" }],
  ...MECHANISMS.flatMap((mechanism) => {
    const sasl = { mechanism, ...USER, ...mechanism === "OAUTHBEARER" ? { password: TOKEN } : {} };
    return [
      [mechanism, { protocol: "SASL_PLAINTEXT", sasl }],
      [`${mechanism} over TLS`, { protocol: "SASL_SSL", sasl }],
    ];
  }),
]);

const METHODS_SMALL = 1;

/** The config resource type of a broker. */
const BROKER_RESOURCE = 4;

const PORTS = { SSL: freePort(), SASL_PLAINTEXT: freePort(), SASL_SSL: freePort() };
const PROTOCOLS = Object.entries(PORTS);

function loginModules(listener: string): Record<string, string> {
  const modules = "org.apache.kafka.common.security";
  return {
    [`listener.name.${listener}.plain.sasl.jaas.config`]:
      `${modules}.plain.PlainLoginModule required user_${USER.user}="${USER.password}";`,
    [`listener.name.${listener}.oauthbearer.sasl.jaas.config`]:
      `${modules}.oauthbearer.OAuthBearerLoginModule required ` +
      'unsecuredValidatorAllowableClockSkewMs="5000";',
  };
}

/** Configures a listener for each security protocol. */
function configs(certificate: string): Record<string, string> {
  const controller = `${HOST}:${freePort()}`;
  const listeners = PROTOCOLS.map(([name, port]) => `${name}://${HOST}:${port}`);
  return {
    "listeners": [...listeners, `CONTROLLER://${controller}`].join(),
    "advertised.listeners": listeners.join(),
    "listener.security.protocol.map":
      "SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
    "controller.quorum.voters": `1@${controller}`,
    "inter.broker.listener.name": "SSL",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": certificate,
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": testdataPath("tls/ca.crt"),
    "listener.name.ssl.ssl.client.auth": "required",
    "sasl.enabled.mechanisms": MECHANISMS.join(),
    ...loginModules("sasl_plaintext"),
    ...loginModules("sasl_ssl"),
    "initial.users": `${USER.user}:${USER.password}`,
    "num.partitions": String(PARTITIONS),
  };
}

export async function authentication(report: Report): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("authentication"));
  const certificate = joinPath(directory, "server.pem");
  await Deno.copyFile(testdataPath("tls/server.pem"), certificate);
  const writers = installedWriters(report);
  await using node = await startTakhin(await createSite(directory, configs(certificate)));
  const checkAll = (method: string, when = "") => {
    const security = METHODS[method];
    const label = `with ${method}${when}`;
    const trip = {
      bootstrap: `${HOST}:${PORTS[security.protocol]}`,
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
  for (const method of report.sample(Object.keys(METHODS), METHODS_SMALL)) await checkAll(method);
  await report.check(
    "a config change reloads the certificate",
    () => renewCertificate(certificate, PORTS.SASL_SSL, alterConfig),
  );
  if (report.isSmall) report.notRun("the clients after the reload");
  for (const [method, { protocol }] of report.isSmall ? [] : Object.entries(METHODS)) {
    if (protocol !== "SASL_PLAINTEXT") await checkAll(method, " after the reload");
  }
  await report.check("the broker shuts down gracefully", () => node.stop());
}

async function alterConfig(): Promise<void> {
  const authorities = await Deno.readTextFile(testdataPath("tls/ca.crt"));
  const security = {
    tls: { authorities, identity: null, checksHost: true },
    credentials: () => ({ mechanism: "PLAIN", ...USER }),
  };
  const connection = await ClientConnection.connect({
    host: HOST,
    port: PORTS.SASL_SSL,
    connect: secureConnect(Deno.connect, security, systemRandom),
  });
  const configs = [{ name: "message.max.bytes", configOperation: 0, value: "2000000" }];
  const resources = [{ resourceType: BROKER_RESOURCE, resourceName: "1", configs }];
  await connection.request(IncrementalAlterConfigs, 1, { resources });
  connection.close();
}
