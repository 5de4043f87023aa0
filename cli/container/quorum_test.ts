import { kraftNode, testCases } from "./testing/image.ts";

const ZOOKEEPER = { KAFKA_ZOOKEEPER_CONNECT: "zookeeper:2181" };
const ALONE = /ZooKeeper, so this node is a cluster of its own/;
const ID = "q1Sh-9_ISia_zwGINzRvyQ";

const dynamicNode = (servers: string) =>
  kraftNode("KAFKA_CFG_", {
    CONTROLLER_QUORUM_VOTERS: "",
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: servers,
  });

const formatted = (clusterId: string) => ({
  "/var/lib/takhin/data/meta.properties": `version=1\nnode.id=1\ncluster.id=${clusterId}`,
});

testCases("container quorum", [
  {
    name: "a single broker for ZooKeeper starts with a warning and no shared cluster ID",
    environment: { ...ZOOKEEPER, KAFKA_BROKER_ID: "1", KAFKA_ZOOKEEPER_SET_ACL: "true" },
    values: { "broker.id": "1", "cluster.id": undefined },
    warnings: [ALONE],
  },
  ...["BROKER_ID", "OFFSETS_TOPIC_REPLICATION_FACTOR", "DEFAULT_REPLICATION_FACTOR"].map((
    name,
  ) => ({
    name: `a broker for ZooKeeper with ${name}=2 is rejected`,
    environment: { KAFKA_CFG_ZOOKEEPER_CONNECT: "zookeeper:2181", [`KAFKA_CFG_${name}`]: "2" },
    error: /^KAFKA_CFG_ZOOKEEPER_CONNECT: .*=2 suggests several brokers/,
  })),
  {
    name: "zookeeper.connect in a mounted file is checked too",
    files: { "/bitnami/kafka/config/server.properties": "zookeeper.connect=z:1\nbroker.id=3" },
    error: /server\.properties: zookeeper\.connect: .*broker\.id=3 suggests several brokers/,
  },
  {
    name: "ZooKeeper's address is ignored if a quorum is configured",
    environment: { ...ZOOKEEPER, ...kraftNode("KAFKA_", { DEFAULT_REPLICATION_FACTOR: "3" }) },
    warnings: [/^KAFKA_ZOOKEEPER_CONNECT: ignored/],
  },
  {
    name: "ZooKeeper's authorizer is replaced, not dropped",
    environment: {
      ...ZOOKEEPER,
      KAFKA_AUTHORIZER_CLASS_NAME: "kafka.security.authorizer.AclAuthorizer",
    },
    values: { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" },
    warnings: [ALONE, /ACLs in ZooKeeper do not apply/],
  },
  {
    name: "initial controllers become the voters",
    environment: {
      ...dynamicNode("a:9093,b:9093"),
      KAFKA_INITIAL_CONTROLLERS: `1@a:9093:${ID},2@b:9093:${ID}`,
    },
    values: { "controller.quorum.voters": "1@a:9093,2@b:9093" },
  },
  {
    name: "a controller that is not an initial one only gets the bootstrap servers",
    environment: { ...dynamicNode("b:9093"), KAFKA_INITIAL_CONTROLLERS: `2@b:9093:${ID}` },
    values: { "controller.quorum.voters": undefined },
  },
  {
    name: "a controller that is its own bootstrap server is the only voter",
    environment: { ...dynamicNode("kafka:9093"), HOSTNAME: "kafka" },
    values: {
      "controller.quorum.voters": "1@kafka:9093",
      "controller.quorum.bootstrap.servers": undefined,
    },
  },
  {
    name: "a controller that shares its advertised host with the bootstrap server still joins it",
    environment: {
      ...dynamicNode("gateway:9093"),
      KAFKA_CFG_ADVERTISED_LISTENERS: "PLAINTEXT://gateway:9192,CONTROLLER://gateway:9193",
    },
    values: { "controller.quorum.voters": undefined },
  },
  {
    name: "Bitnami's nodes replicate internal topics once unless configured otherwise",
    environment: kraftNode("KAFKA_CFG_", { OFFSETS_TOPIC_REPLICATION_FACTOR: "3" }),
    values: {
      "offsets.topic.replication.factor": "3",
      "transaction.state.log.replication.factor": "1",
    },
  },
]);

testCases("container cluster ID", [
  {
    name: "KRaft nodes without one share the default of Apache's image",
    environment: kraftNode("KAFKA_"),
    values: { "cluster.id": "5L6g3nShT-eMCtK--X86sw" },
  },
  {
    name: "the default does not apply to existing data",
    environment: kraftNode("KAFKA_"),
    files: formatted(ID),
    values: { "cluster.id": undefined },
  },
  {
    name: "base64 padding is dropped",
    environment: { CLUSTER_ID: `${ID}==` },
    values: { "cluster.id": ID },
  },
  {
    name: "any other string is hashed, so that all nodes agree",
    environment: { KAFKA_KRAFT_CLUSTER_ID: "abc" },
    values: { "cluster.id": "ungWv48Bz-pBQUDeXa4iIw" },
    warnings: [/^KAFKA_KRAFT_CLUSTER_ID: "abc" is not a base64 UUID; using ungWv48B/],
  },
  ...[["abc", "abc"], ["abcdefghijklmnopqrstuv", "abcdefghijklmnopqrstug"]].map((
    [given, stored],
  ) => ({
    name: `data that Kafka formatted with ${given} is accepted`,
    environment: { CLUSTER_ID: given },
    files: formatted(stored),
    values: { "cluster.id": undefined },
  })),
  {
    name: "CLUSTER_ID is kept if it differs from the data, so that the node rejects the data",
    environment: { CLUSTER_ID: ID },
    files: formatted("other"),
    values: { "cluster.id": ID },
  },
  {
    name: "existing data overrides Bitnami's variable with a warning",
    environment: { KAFKA_KRAFT_CLUSTER_ID: ID },
    files: formatted("other"),
    values: { "cluster.id": undefined },
    warnings: [/belongs to cluster other$/],
  },
]);
