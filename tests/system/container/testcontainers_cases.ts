/**
 * The variables, commands and wait conditions of Testcontainers' Kafka modules: Java 2.0.5, Go 0.40.0,
 * Python 4.15.0 and Node.js 12.2.0.
 */
import { ENTRYPOINT, HOSTNAME } from "./sandbox.ts";

export interface ModuleCase {
  readonly environment: Readonly<Record<string, string>>;
  /** The command waits for the script, which the module copies once it knows the mapped port. */
  readonly command: readonly string[];
  readonly path: string;
  readonly mode: string;
  readonly script: readonly string[];
  /** A log line, or ports that must accept connections. */
  readonly wait: RegExp | readonly number[];
  /** The port that is published as `MAPPED_PORT`. */
  readonly port: number;
  readonly afterStart?: string;
  readonly password?: string;
}

export const MAPPED_PORT = 32771;
export const KEYSTORE = "/etc/kafka/secrets/server.keystore.pfx";

const ID = "4L6g3nShT-eMCtK--X86sw";
const BIN = "/etc/confluent/docker";
const RUNNING = /Transitioning from RECOVERY to RUNNING/;
const STARTED = /\[KafkaServer id=\d+\] started/;

function listeners(ports: Readonly<Record<string, number>>): Record<string, string> {
  const names = Object.keys(ports);
  return {
    KAFKA_LISTENERS: names.map((name) => `${name}://0.0.0.0:${ports[name]}`).join(),
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: names
      .map((name) => `${name}:${name === "SECURE" ? "SASL_SSL" : "PLAINTEXT"}`).join(),
  };
}

const PORTS = { PLAINTEXT: 9093, BROKER: 9092 };
const COMMON = {
  ...listeners(PORTS),
  KAFKA_INTER_BROKER_LISTENER_NAME: "BROKER",
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1",
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: "1",
  KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: "9223372036854775807",
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0",
};
const BROKER = { ...COMMON, KAFKA_BROKER_ID: "1" };
const TRANSACTIONS = {
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "1",
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1",
};
const KRAFT = {
  ...listeners({ ...PORTS, CONTROLLER: 9094 }),
  KAFKA_NODE_ID: "1",
  KAFKA_PROCESS_ROLES: "broker,controller",
  KAFKA_CONTROLLER_LISTENER_NAMES: "CONTROLLER",
  KAFKA_CONTROLLER_QUORUM_VOTERS: "1@localhost:9094",
};
const ZOOKEEPER = { KAFKA_ZOOKEEPER_CONNECT: "localhost:2181" };
const PYTHON = { ...BROKER, KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: "10000000" };
const NODE = {
  ...BROKER,
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1",
  KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE: "false",
  KAFKA_ADVERTISED_LISTENERS: "BROKER://localhost:9092",
};
const SECURE = {
  KAFKA_SSL_PROTOCOL: "TLSv1.2",
  KAFKA_SSL_KEYSTORE_LOCATION: KEYSTORE,
  KAFKA_SSL_KEYSTORE_PASSWORD: "changeit",
  KAFKA_SSL_KEYSTORE_TYPE: "PKCS12",
  KAFKA_SASL_ENABLED_MECHANISMS: "SCRAM-SHA-512",
  "KAFKA_LISTENER_NAME_SECURE_SCRAM-SHA-512_SASL_JAAS_CONFIG":
    "org.apache.kafka.common.security.scram.ScramLoginModule required;",
};

const advertise = (broker = `${HOSTNAME}:9092`, name = "PLAINTEXT"): string =>
  `export KAFKA_ADVERTISED_LISTENERS=${name}://localhost:${MAPPED_PORT},BROKER://${broker}`;
const ADVERTISE_SECURE = `${advertise(undefined, "SECURE")},PLAINTEXT://localhost:32772`;
const SKIP_CHECKS = `echo '' > ${BIN}/ensure`;
const EDIT = `sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' ${BIN}/configure`;
const format = (id: string, rest = ""): string =>
  `echo 'kafka-storage format --ignore-formatted -t "${id}" -c /etc/kafka/kafka.properties${rest}' >> ${BIN}/configure`;
const zookeeper = (file: string): string[] => [
  `echo 'clientPort=2181' > ${file}`,
  `echo 'dataDir=/var/lib/zookeeper/data' >> ${file}`,
  `echo 'dataLogDir=/var/lib/zookeeper/log' >> ${file}`,
  `zookeeper-server-start ${file} &`,
];
const LAUNCH = [`${BIN}/configure`, `${BIN}/launch`];
const PYTHON_LAUNCH = [advertise("$(hostname -i):9092"), `. ${BIN}/bash-config`, ...LAUNCH];

function starter(
  entrypoint: readonly string[],
  path = "/tmp/testcontainers_start.sh",
  mode = "777",
  shell = "",
): Pick<ModuleCase, "command" | "path" | "mode" | "port"> {
  const loop = `while [ ! -f ${path} ]; do sleep 0.1; done; ${shell} ${path}`;
  return { command: [...entrypoint, "sh", "-c", loop], path, mode, port: 9093 };
}

const java = (run: string): ModuleCase => ({
  ...starter(ENTRYPOINT),
  environment: {
    ...COMMON,
    ...TRANSACTIONS,
    ...KRAFT,
    CLUSTER_ID: ID,
    ...listeners({ CONTROLLER: 9094, BROKER: 9093, PLAINTEXT: 9092 }),
  },
  script: [advertise(`${HOSTNAME}:9093`), run],
  wait: RUNNING,
  port: 9092,
});

export const MODULE_CASES: Readonly<Record<string, ModuleCase>> = {
  "Go": {
    ...starter([], "/usr/sbin/testcontainers_start.sh", "755", "bash"),
    environment: {
      ...BROKER,
      ...TRANSACTIONS,
      ...KRAFT,
      KAFKA_REST_BOOTSTRAP_SERVERS: listeners({ ...PORTS, CONTROLLER: 9094 }).KAFKA_LISTENERS,
    },
    script: [
      `source ${BIN}/bash-config`,
      advertise(),
      EDIT,
      format("$(kafka-storage random-uuid)"),
      SKIP_CHECKS,
      ...LAUNCH,
    ],
    wait: RUNNING,
  },
  "Java's KafkaContainer": java("/etc/kafka/docker/run"),
  "Java's ConfluentKafkaContainer": java(`${BIN}/run`),
  "Java's deprecated class with ZooKeeper": {
    ...starter([]),
    environment: { ...BROKER, ...TRANSACTIONS, ...ZOOKEEPER },
    script: [advertise(), SKIP_CHECKS, ...zookeeper("/tmp/zookeeper.properties"), `${BIN}/run`],
    wait: STARTED,
  },
  "Java's deprecated class with KRaft": {
    ...starter([]),
    environment: { ...BROKER, ...TRANSACTIONS, ...KRAFT, CLUSTER_ID: ID },
    script: [advertise(), EDIT, format(ID), `${BIN}/run`],
    wait: RUNNING,
  },
  "Python with ZooKeeper": {
    ...starter(ENTRYPOINT, "/tc-start.sh", "644", "sh"),
    environment: PYTHON,
    script: [
      ...zookeeper("zookeeper.properties"),
      "export KAFKA_ZOOKEEPER_CONNECT='localhost:2181'",
      ...PYTHON_LAUNCH,
    ],
    wait: STARTED,
  },
  "Python with KRaft": {
    ...starter(ENTRYPOINT, "/tc-start.sh", "644", "sh"),
    environment: { ...PYTHON, ...KRAFT, CLUSTER_ID: "MkU3OEVBNTcwNTJENDM2Qk" },
    script: [EDIT, format("MkU3OEVBNTcwNTJENDM2Qk"), ...PYTHON_LAUNCH],
    wait: /Kafka Server started/,
  },
  "Node.js with ZooKeeper": {
    ...starter([]),
    environment: { ...NODE, ...ZOOKEEPER },
    script: [advertise(), SKIP_CHECKS, ...zookeeper("zookeeper.properties"), `${BIN}/run`],
    wait: [9093, 2181],
  },
  "Node.js with KRaft": {
    ...starter([]),
    environment: { ...NODE, ...KRAFT, CLUSTER_ID: ID },
    script: [advertise(), `${BIN}/run`],
    wait: [9093],
  },
  "Node.js with ZooKeeper and SASL_SSL": {
    ...starter([]),
    environment: { ...NODE, ...ZOOKEEPER, ...SECURE, ...listeners({ SECURE: 9096, ...PORTS }) },
    script: [ADVERTISE_SECURE, SKIP_CHECKS, ...zookeeper("zookeeper.properties"), `${BIN}/run`],
    wait: [9093, 9096, 2181],
    afterStart: "kafka-configs --alter --zookeeper localhost:2181 --entity-type users " +
      "--entity-name app --add-config 'SCRAM-SHA-512=[password=secret]'",
    port: 9096,
    password: "secret",
  },
  "Node.js with KRaft and SASL_SSL": {
    ...starter([]),
    environment: {
      ...NODE,
      ...KRAFT,
      ...SECURE,
      CLUSTER_ID: ID,
      ...listeners({ SECURE: 9096, ...PORTS, CONTROLLER: 9094 }),
    },
    script: [
      ADVERTISE_SECURE,
      format(ID, ' --add-scram "SCRAM-SHA-512=[name=app,password=secret]"'),
      `${BIN}/run`,
    ],
    wait: [9093, 9096],
    port: 9096,
    password: "secret",
  },
};
