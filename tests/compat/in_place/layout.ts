/** The layouts of a Kafka cluster, and their configuration files. */
import { joinPath } from "../../../lib/fs/files.ts";
import { systemRandom } from "../../../lib/random.ts";
import { testdataPath } from "../../../lib/testing/testdata.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import type { Configs } from "../../../server/local_cluster/node_configs.ts";
import { plainJaas } from "../../support/credentials.ts";
import { type NodeSite, writeProperties } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { javaProperties, type PasswordSecurity } from "../clients/security.ts";
import { requireTrue } from "../report.ts";

export interface Layout {
  readonly name: string;
  /** A version for `installKafkaRelease`, or null for the version in `pom.xml`. */
  readonly release: string | null;
  readonly hasDedicatedControllers: boolean;
  readonly hasDynamicQuorum: boolean;
  /** Whether nodes and the operator use TLS and SASL, and the load needs ACLs. */
  readonly isSecured: boolean;
  /** If set, the load also uses TLS and SASL. */
  readonly loadSecurity?: PasswordSecurity;
  /** Added to the file of each node. Without them, no file has a key of Takhin's. */
  readonly configs?: Configs;
  /** Added to the environment of each Takhin node. */
  readonly environment?: Readonly<Record<string, string>>;
}

const NAME = /^(current|\d+\.\d+\.\d+)-(combined|dedicated)-(static|dynamic)-(plaintext|secured)$/;

/** Parses a name such as `3.9.1-dedicated-static-plaintext`. Throws `CheckError` if it is invalid. */
export function parseLayout(name: string): Layout {
  const match = NAME.exec(name);
  requireTrue(match !== null, `invalid layout "${name}": it must match ${NAME}`);
  const [, release, roles, quorum, security] = match;
  return {
    name,
    release: release === "current" ? null : release,
    hasDedicatedControllers: roles === "dedicated",
    hasDynamicQuorum: quorum === "dynamic",
    isSecured: security === "secured",
  };
}

interface NodeIdentity {
  readonly id: number;
  readonly isBroker: boolean;
  readonly isController: boolean;
  readonly port: number;
  readonly adminPort: number;
  readonly controllerPort: number;
  readonly httpPort: number;
}

export interface PlannedNode extends NodeIdentity, NodeSite {
  /** The options of `kafka-storage format`. */
  readonly formatOptions: readonly string[];
}

const PASSWORD = "made-up-password";
const SCRAM = "SCRAM-SHA-512";
const scramJaas = (user: string): string =>
  "org.apache.kafka.common.security.scram.ScramLoginModule required " +
  `username="${user}" password="${PASSWORD}";`;

export const LOAD_SECURITY: PasswordSecurity = {
  protocol: "SASL_SSL",
  sasl: { mechanism: SCRAM, user: "application", password: PASSWORD },
};

export const ADMIN = { user: "admin", password: PASSWORD } as const;

/** The value of `takhin.initial.users`, for a cluster that Kafka has not formatted. */
export const INITIAL_USERS: string = ["node", "admin", LOAD_SECURITY.sasl.user]
  .map((user) => `${user}:${PASSWORD}`).join(";");

const COMMON_CONFIGS: Configs = {
  "controller.listener.names": "CONTROLLER",
  "inter.broker.listener.name": "INTERNAL",
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "auto.create.topics.enable": "false",
  // The test records have timestamps that are years old.
  "log.retention.ms": "-1",
  "offsets.topic.num.partitions": "3",
  "transaction.state.log.num.partitions": "3",
  "group.initial.rebalance.delay.ms": "0",
  "group.min.session.timeout.ms": "1000",
  // Short timeouts make a killed node cheap, and a long one lets Kafka start on a busy machine.
  "broker.heartbeat.interval.ms": "1000",
  "broker.session.timeout.ms": "6000",
  "initial.broker.registration.timeout.ms": "150000",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "2000",
  // Each product then compacts segments that the other wrote, also those of the coordinators.
  "log.roll.ms": "15000",
  "log.cleaner.backoff.ms": "3000",
  "log.cleaner.min.cleanable.ratio": "0.01",
  "log.cleaner.dedupe.buffer.size": String(2 * 1024 * 1024),
  "log.index.size.max.bytes": String(64 * 1024),
  // Each product then starts from the other's snapshots, and fetches them after a short absence.
  "metadata.log.max.record.bytes.between.snapshots": "2000",
  "metadata.log.segment.ms": "5000",
  "metadata.max.retention.bytes": "2000",
  "num.network.threads": "1",
  "num.io.threads": "2",
};

/** Controllers cannot use SCRAM, because its credentials are in the metadata log. */
const SECURITY_CONFIGS: Configs = {
  "ssl.keystore.type": "PEM",
  "ssl.keystore.location": testdataPath("tls/server.pem"),
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": testdataPath("tls/ca.crt"),
  "sasl.enabled.mechanisms": SCRAM,
  "sasl.mechanism.inter.broker.protocol": SCRAM,
  "sasl.mechanism.controller.protocol": "PLAIN",
  "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
  "listener.name.controller.plain.sasl.jaas.config": plainJaas({ node: PASSWORD }, "node"),
  "listener.name.internal.scram-sha-512.sasl.jaas.config": scramJaas("node"),
  "listener.name.admin.scram-sha-512.sasl.jaas.config": scramJaas("node"),
  "super.users": "User:node;User:admin",
};

/** Dedicated controllers alternate with brokers, so that replacing the nodes in order mixes both roles. */
function identities({ hasDedicatedControllers }: Layout): NodeIdentity[] {
  return (hasDedicatedControllers ? [11, 1, 12, 2, 13, 3] : [1, 2, 3]).map((id) => ({
    id,
    isBroker: id < 10,
    isController: id > 10 || !hasDedicatedControllers,
    port: freePort(),
    adminPort: freePort(),
    controllerPort: freePort(),
    httpPort: freePort(),
  }));
}

function nodeConfigs(layout: Layout, node: NodeIdentity, voters: readonly NodeIdentity[]): Configs {
  const { id, isBroker, isController } = node;
  const ports = {
    ...isBroker && { CLIENT: node.port, ADMIN: node.adminPort, INTERNAL: freePort() },
    ...isController && { CONTROLLER: node.controllerPort },
  };
  const protocol = layout.isSecured ? "SASL_SSL" : "PLAINTEXT";
  const loadProtocol = layout.loadSecurity?.protocol ?? "PLAINTEXT";
  const quorumKey = layout.hasDynamicQuorum ? "bootstrap.servers" : "voters";
  return {
    "node.id": String(id),
    "process.roles": [isBroker && "broker", isController && "controller"].filter(Boolean).join(),
    "listeners": Object.entries(ports).map(([name, port]) => `${name}://${HOST}:${port}`).join(),
    "listener.security.protocol.map":
      `CLIENT:${loadProtocol},ADMIN:${protocol},INTERNAL:${protocol},CONTROLLER:${protocol}`,
    [`controller.quorum.${quorumKey}`]: voters.map(({ id, controllerPort }) =>
      `${layout.hasDynamicQuorum ? "" : `${id}@`}${HOST}:${controllerPort}`
    ).join(),
    ...COMMON_CONFIGS,
    ...layout.isSecured && SECURITY_CONFIGS,
    ...layout.configs,
  };
}

/** Writes the file of each node, and returns the nodes in the order of their replacement. */
export function writeNodeConfigs(layout: Layout, directory: string): PlannedNode[] {
  const nodes = identities(layout);
  const voters = nodes.filter(({ isController }) => isController);
  const clusterId = randomUuid(systemRandom);
  const initialVoters = voters.map(({ id, controllerPort }) =>
    `${id}@${HOST}:${controllerPort}:${randomUuid(systemRandom)}`
  );
  const controllerOptions = [
    ...layout.hasDynamicQuorum ? [`--initial-controllers=${initialVoters}`] : [],
    ...(layout.isSecured ? ["node", "admin"] : [])
      .map((user) => `--add-scram=${SCRAM}=[name=${user},password=${PASSWORD}]`),
  ];
  return nodes.map((node) => {
    const data = joinPath(directory, `node-${node.id}`);
    const configs = { ...nodeConfigs(layout, node, voters), "log.dirs": data };
    const config = writeProperties(`${data}.properties`, configs);
    const formatOptions = node.isController ? controllerOptions : [];
    return { ...node, config, data, logDirs: [data], clusterId, formatOptions };
  });
}

/** Returns the operator's client properties, without the bootstrap servers. */
export function adminProperties({ isSecured }: Layout): string {
  const sasl = { mechanism: SCRAM, ...ADMIN } as const;
  return isSecured ? javaProperties({ protocol: "SASL_SSL", sasl }) : "";
}
