import { kraftNode, testCases } from "./testing/image.ts";

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required;";

testCases("container variables", [
  {
    name: "without any, the image's own defaults apply",
    values: {
      "listeners": "PLAINTEXT://0.0.0.0:9092",
      "log.dirs": "/var/lib/takhin/data",
      "advertised.listeners": "PLAINTEXT://127.0.0.1:9092",
      "cluster.id": undefined,
      "takhin.http.address": undefined,
    },
  },
  {
    name: "--set overrides TAKHIN_, which overrides KAFKA_, which overrides a mounted file",
    files: {
      "/mnt/shared/config/server.properties":
        "num.partitions=2\nlog.retention.hours=2\nmessage.max.bytes=2000\nbroker.rack=file",
    },
    environment: {
      KAFKA_NUM_PARTITIONS: "3",
      KAFKA_LOG_RETENTION_HOURS: "3",
      KAFKA_CFG_MESSAGE_MAX_BYTES: "3000",
      TAKHIN_NUM_PARTITIONS: "4",
      TAKHIN_LOG_RETENTION_HOURS: "4",
    },
    settings: [["num.partitions", "5"]],
    values: {
      "num.partitions": "5",
      "log.retention.hours": "4",
      "message.max.bytes": "3000",
      "broker.rack": "file",
    },
  },
  {
    name: "a file that replaces Apache's default file applies if no variable sets a config",
    files: { "/etc/kafka/docker/server.properties": "listeners=SSL://:9093" },
    environment: { KAFKA_OPTS: "" },
    values: { "listeners": "SSL://:9093" },
  },
  {
    name: "a server.properties that does not apply causes a warning",
    files: {
      "/etc/kafka/docker/server.properties": "broker.rack=a",
      "/opt/kafka/config/server.properties": "broker.rack=b",
    },
    environment: { KAFKA_NUM_PARTITIONS: "3" },
    values: { "broker.rack": undefined },
    warnings: [/^\/etc\/kafka\/docker\/server\.properties: ignored/, /^\/opt\/kafka.*: ignored/],
  },
  {
    name: "the escapes of Apache's and Confluent's names, and Bitnami's plain names, are decoded",
    environment: {
      KAFKA_LISTENERS: "MY_APP://:1,MY-HOST://:2,SASL_PLAINTEXT://:3",
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP:
        "MY_APP:SASL_PLAINTEXT,MY-HOST:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
      KAFKA_SASL_ENABLED_MECHANISMS: "SCRAM-SHA-256",
      KAFKA_LISTENER_NAME_MY__APP_SCRAM___SHA___256_SASL_JAAS_CONFIG: SCRAM,
      KAFKA_LISTENER_NAME_MY___HOST_MAX_CONNECTIONS: "7",
      KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_SCRAM_SHA_256_SASL_JAAS_CONFIG: SCRAM,
    },
    values: {
      "listener.name.my_app.scram-sha-256.sasl.jaas.config": SCRAM,
      "listener.name.my-host.max.connections": "7",
      "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": SCRAM,
    },
  },
  {
    name: "values follow the escapes and line continuations of a properties file",
    environment: {
      KAFKA_SASL_JAAS_CONFIG: `${PLAIN} \\\n  username="a"\npassword="b";\n`,
      KAFKA_SSL_PRINCIPAL_MAPPING_RULES: "RULE:^CN=(\\\\w+)$/$1/",
    },
    values: {
      "sasl.jaas.config": `${PLAIN} username="a"\npassword="b";`,
      "ssl.principal.mapping.rules": "RULE:^CN=(\\w+)$/$1/",
    },
  },
  {
    name: "an empty value applies only if it has a meaning",
    environment: {
      KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: "",
      KAFKA_BROKER_ID: "",
      KAFKA_ADVERTISED_LISTENERS: "",
    },
    values: {
      "ssl.endpoint.identification.algorithm": "",
      "broker.id": undefined,
      "advertised.listeners": undefined,
    },
  },
  {
    name: "settings of the JVM cause one warning, and variables of Kubernetes services none",
    environment: {
      KAFKA_HEAP_OPTS: "-Xmx1g",
      KAFKA_OPTS: "-Dzookeeper.sasl.client=false",
      KAFKA_JMX_PORT: "9101",
      KAFKA_LOG4J_LOGGERS: "kafka.authorizer.logger=INFO",
      KAFKA_LOG4J_ROOT_LOGLEVEL: "WARN",
      KAFKA_PORT: "tcp://10.0.0.1:9092",
      KAFKA_SSL_SERVICE_HOST: "10.0.0.1",
      KAFKA_PORT_9092_TCP_ADDR: "10.0.0.1",
      TAKHIN_PORT: "tcp://10.0.0.2:9092",
      TAKHIN_SERVICE_PORT_KAFKA: "9092",
    },
    values: { "takhin.log.level": "warn" },
    warnings: [/^KAFKA_HEAP_OPTS, KAFKA_JMX_PORT, KAFKA_LOG4J_LOGGERS, KAFKA_OPTS: JVM/],
  },
  {
    name: "unknown settings, and Takhin's own, are listed in one warning",
    environment: { KAFKA_CONFLUENT_BALANCER_ENABLE: "true", KAFKA_LOG_LEVEL: "debug" },
    values: { "takhin.log.level": undefined },
    warnings: [/^KAFKA_CONFLUENT_BALANCER_ENABLE, KAFKA_LOG_LEVEL: ignored/],
  },
  {
    name: "a misspelled security setting is rejected",
    environment: { KAFKA_CFG_SSL_CLIENT_AUHT: "required" },
    error: /^KAFKA_CFG_SSL_CLIENT_AUHT: .*did you mean ssl\.client\.auth\?/,
  },
  {
    name: "a security setting of Takhin with Kafka's prefix is rejected",
    environment: { KAFKA_HTTP_AUTH: "required" },
    error: /^KAFKA_HTTP_AUTH: .*rename it to TAKHIN_HTTP_AUTH$/,
  },
  {
    name: "an unknown security setting in a mounted file is rejected",
    files: { "/bitnami/kafka/config/server.properties": "ldap.url=ldap://a" },
    error: /server\.properties:1: unknown key ldap\.url looks like a security setting/,
  },
  {
    name: "an invalid value is reported with its variable",
    environment: { KAFKA_NUM_PARTITIONS: "many" },
    error: /^KAFKA_NUM_PARTITIONS: /,
  },
  {
    name: "KAFKA_X overrides KAFKA_CFG_X with a warning",
    environment: { KAFKA_NUM_PARTITIONS: "2", KAFKA_CFG_NUM_PARTITIONS: "3" },
    values: { "num.partitions": "2" },
    warnings: [/^KAFKA_NUM_PARTITIONS overrides a different value in KAFKA_CFG_NUM_PARTITIONS$/],
  },
  {
    name: "KAFKA_X and KAFKA_CFG_X must agree on a security setting",
    environment: { KAFKA_SUPER_USERS: "User:a", KAFKA_CFG_SUPER_USERS: "User:b" },
    error: /^KAFKA_SUPER_USERS: KAFKA_CFG_SUPER_USERS sets super\.users to a different value/,
  },
  {
    name: "a _FILE variable overrides its variable, unless the result is no config",
    files: { "/run/secrets/rack": "north\n" },
    environment: {
      KAFKA_CFG_BROKER_RACK: "south",
      KAFKA_CFG_BROKER_RACK_FILE: "/run/secrets/rack",
      KAFKA_CFG_CONNECT_OFFSET_FILE: "/missing",
    },
    values: { "broker.rack": "north" },
    warnings: [/^KAFKA_CFG_CONNECT_OFFSET_FILE: ignored/],
  },
  {
    name: "a _FILE variable whose file is missing is rejected",
    environment: { KAFKA_CLIENT_PASSWORDS_FILE: "/run/secrets/none" },
    error: /^KAFKA_CLIENT_PASSWORDS_FILE: cannot read \/run\/secrets\/none: no such file/,
  },
  {
    name: "a variable that specifies a shell command is rejected",
    environment: { ...kraftNode("KAFKA_CFG_"), KAFKA_NODE_ID_COMMAND: "hostname" },
    error: /^KAFKA_NODE_ID_COMMAND: commands are not run/,
  },
]);

testCases("container listeners", [
  {
    name: "they default to the advertised names and ports on all interfaces",
    environment: {
      KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:29092, HOST://[::1]:9092",
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT",
    },
    values: { listeners: "PLAINTEXT://0.0.0.0:29092,HOST://0.0.0.0:9092" },
  },
  {
    name: "Bitnami's default does not follow the advertised port",
    environment: { KAFKA_CFG_ADVERTISED_LISTENERS: "PLAINTEXT://localhost:19092" },
    values: { listeners: "PLAINTEXT://0.0.0.0:9092" },
  },
  {
    name: "TAKHIN_ADVERTISED_LISTENERS does not change them",
    environment: { TAKHIN_ADVERTISED_LISTENERS: "PLAINTEXT://localhost:19092" },
    values: { listeners: "PLAINTEXT://0.0.0.0:9092" },
  },
  {
    name: "those in a file are kept",
    files: { "/etc/takhin/container.properties": "listeners=PLAINTEXT://127.0.0.1:1" },
    environment: { KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://localhost:19092" },
    values: { listeners: "PLAINTEXT://127.0.0.1:1" },
  },
  {
    name: "the host name and port of Kafka 2 are advertised",
    environment: { KAFKA_ADVERTISED_HOST_NAME: "kafka", KAFKA_ADVERTISED_PORT: "9094" },
    values: { "advertised.listeners": "PLAINTEXT://kafka:9094" },
  },
]);
