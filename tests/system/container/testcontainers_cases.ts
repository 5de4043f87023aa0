/**
 * The variables, commands and wait conditions of Testcontainers' Kafka modules: Java 2.0.5, Go 0.40.0
 * and Python 4.15.0. The Node.js module itself runs in `tests/guest/`.
 */
import { ENTRYPOINT, HOSTNAME } from "./sandbox.ts";

export interface ModuleCase {
  readonly environment: Readonly<Record<string, string>>;
  /** The command waits for the script, which the module copies once it knows the mapped port. */
  readonly command: readonly string[];
  readonly path: string;
  readonly mode: string;
  readonly script: readonly string[];
  /** The log line that the module waits for. */
  readonly wait: RegExp;
  /** The port that is published as `MAPPED_PORT`. */
  readonly port: number;
}

export const MAPPED_PORT = 32771;

const ID = "4L6g3nShT-eMCtK--X86sw";
const BIN = "/etc/confluent/docker";
const RUNNING = /Transitioning from RECOVERY to RUNNING/;
const STARTED = /\[KafkaServer id=\d+\] started/;

function listeners(ports: Readonly<Record<string, number>>): Record<string, string> {
  const names = Object.keys(ports);
  return {
    KAFKA_LISTENERS: names.map((name) => `${name}://0.0.0.0:${ports[name]}`).join(),
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: names
      .map((name) => `${name}:PLAINTEXT`).join(),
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

const advertise = (broker = `${HOSTNAME}:9092`): string =>
  `export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:${MAPPED_PORT},BROKER://${broker}`;
const SKIP_CHECKS = `echo '' > ${BIN}/ensure`;
const EDIT = `sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' ${BIN}/configure`;
const format = (id: string): string =>
  `echo 'kafka-storage format --ignore-formatted -t "${id}" -c /etc/kafka/kafka.properties' >> ${BIN}/configure`;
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
};
