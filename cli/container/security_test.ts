import { kraftNode, testCases } from "./testing/image.ts";

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const CERTS = "/bitnami/kafka/config/certs";

const SECRET_VARIABLES = {
  KAFKA_SSL_KEYSTORE_FILENAME: "node.jks",
  KAFKA_SSL_KEYSTORE_CREDENTIALS: "password",
};

testCases("container secret files", [
  {
    name: "file names become locations, and credential files become passwords",
    files: { "/etc/kafka/secrets/password": " se\\cret\n" },
    environment: {
      ...SECRET_VARIABLES,
      KAFKA_ADVERTISED_LISTENERS: "SSL://kafka:9093",
      KAFKA_SSL_KEYSTORE_LOCATION: "/replaced.jks",
      KAFKA_SSL_TRUSTSTORE_FILENAME: "ca.jks",
    },
    values: {
      "listeners": "SSL://0.0.0.0:9093",
      "ssl.keystore.location": "/etc/kafka/secrets/node.jks",
      "ssl.keystore.password": " se\\cret",
      "ssl.truststore.location": "/etc/kafka/secrets/ca.jks",
    },
  },
  {
    name: "direct settings are kept if no listener's name ends in SSL",
    environment: {
      ...SECRET_VARIABLES,
      KAFKA_ADVERTISED_LISTENERS: "APP://kafka:9093",
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "APP:SSL",
      KAFKA_SSL_KEYSTORE_LOCATION: "/kept.jks",
      KAFKA_SSL_KEYSTORE_PASSWORD: "kept",
    },
    values: { "ssl.keystore.location": "/kept.jks", "ssl.keystore.password": "kept" },
  },
  {
    name: "a missing credential file is rejected",
    environment: { ...SECRET_VARIABLES, KAFKA_LISTENERS: "SSL://:9093" },
    error: /^KAFKA_SSL_KEYSTORE_CREDENTIALS: cannot read \/etc\/kafka\/secrets\/password/,
  },
  {
    name: "they are ignored with a warning if no listener uses TLS",
    environment: SECRET_VARIABLES,
    warnings: [/FILENAME: ignored; no listener uses TLS/, /CREDENTIALS: ignored/],
  },
  {
    name: "the JAAS file is taken from the JVM's options",
    environment: { KAFKA_OPTS: "-Djava.security.auth.login.config=/etc/jaas.conf" },
    values: { "java.security.auth.login.config": "/etc/jaas.conf" },
  },
  {
    name: "the JVM's truststore is rejected if a TLS listener relies on it",
    environment: { KAFKA_LISTENERS: "SSL://:1", KAFKA_OPTS: "-Djavax.net.ssl.trustStore=/ca.jks" },
    error: /^KAFKA_OPTS: javax\.net\.ssl\.trustStore is a TLS setting of the JVM/,
  },
]);

/** A node of Bitnami's image whose listener CLIENT also connects the brokers. */
const bitnami = (client: string, controller = "PLAINTEXT", voters = "1@a:9093") =>
  kraftNode("KAFKA_CFG_", {
    LISTENERS: "CLIENT://:9092,CONTROLLER://:9093",
    LISTENER_SECURITY_PROTOCOL_MAP: `CLIENT:${client},CONTROLLER:${controller}`,
    INTER_BROKER_LISTENER_NAME: "CLIENT",
    SASL_MECHANISM_INTER_BROKER_PROTOCOL: "SCRAM-SHA-256",
    SASL_MECHANISM_CONTROLLER_PROTOCOL: "PLAIN",
    CONTROLLER_QUORUM_VOTERS: voters,
  });

const USERS = { KAFKA_CLIENT_USERS: "ana,bo", KAFKA_CLIENT_PASSWORDS: 'a"1;b:2' };
const SECURED_CLUSTER = bitnami("SASL_PLAINTEXT", "SASL_PLAINTEXT", "1@a:9093,2@b:9093");

testCases("Bitnami's users", [
  {
    name: "each listener accepts only its own users",
    files: { "/run/secrets/controller": "c\n" },
    environment: {
      ...SECURED_CLUSTER,
      ...USERS,
      KAFKA_INTER_BROKER_USER: "node",
      KAFKA_INTER_BROKER_PASSWORD: "n",
      KAFKA_CONTROLLER_PASSWORD_FILE: "/run/secrets/controller",
    },
    values: {
      "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
      "initial.users": 'ana:a"1;bo:b:2;node:n',
      "listener.name.client.plain.sasl.jaas.config":
        `${PLAIN} username="node" password="n" "user_ana"="a\\"1" "user_bo"="b:2" "user_node"="n";`,
      "listener.name.client.scram-sha-256.sasl.jaas.config":
        `${SCRAM} username="node" password="n";`,
      "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
      "listener.name.controller.plain.sasl.jaas.config":
        `${PLAIN} username="controller_user" password="c" "user_controller_user"="c";`,
    },
  },
  {
    name: "a single node gets no user with the default password",
    environment: { ...bitnami("SASL_PLAINTEXT"), KAFKA_CLIENT_PASSWORDS: "p" },
    values: {
      "initial.users": "user:p",
      "listener.name.client.plain.sasl.jaas.config": `${PLAIN} "user_user"="p";`,
    },
  },
  {
    name: "a SASL listener without passwords is rejected",
    environment: bitnami("SASL_PLAINTEXT"),
    error: /^KAFKA_CLIENT_PASSWORDS: must be set, because listener CLIENT uses SASL/,
  },
  {
    name: "a cluster needs the password of the brokers",
    environment: { ...SECURED_CLUSTER, ...USERS },
    error: /^KAFKA_INTER_BROKER_PASSWORD: must be set/,
  },
  {
    name: "a cluster needs the password of the controllers",
    environment: { ...SECURED_CLUSTER, ...USERS, KAFKA_INTER_BROKER_PASSWORD: "n" },
    error: /^KAFKA_CONTROLLER_PASSWORD: must be set/,
  },
  {
    name: "a single node needs a password for a controller listener with SASL",
    environment: bitnami("PLAINTEXT", "SASL_PLAINTEXT"),
    error: /^KAFKA_CONTROLLER_PASSWORD: must be set/,
  },
  {
    name: "a mounted JAAS file replaces the variables",
    files: { "/opt/bitnami/kafka/config/kafka_jaas.conf": "" },
    environment: bitnami("SASL_PLAINTEXT"),
    values: {
      "java.security.auth.login.config": "/opt/bitnami/kafka/config/kafka_jaas.conf",
      "listener.name.client.plain.sasl.jaas.config": undefined,
    },
  },
  {
    name: "the user variables do not override a mounted JAAS file, but create SCRAM users",
    files: { "/bitnami/kafka/config/kafka_jaas.conf": "" },
    environment: { ...bitnami("SASL_PLAINTEXT"), KAFKA_CLIENT_PASSWORDS: "p" },
    values: {
      "java.security.auth.login.config": "/bitnami/kafka/config/kafka_jaas.conf",
      "listener.name.client.plain.sasl.jaas.config": undefined,
      "initial.users": "user:p",
    },
    warnings: [/^KAFKA_CLIENT_PASSWORDS: ignored for PLAIN/],
  },
  {
    name: "passwords that secure no listener cause warnings",
    environment: {
      ...bitnami("PLAINTEXT"),
      KAFKA_CERTIFICATE_PASSWORD: "p",
      KAFKA_INTER_BROKER_PASSWORD: "n",
      KAFKA_CONTROLLER_PASSWORD: "c",
    },
    warnings: [
      /no listener uses TLS$/,
      /inter-broker listener does not/,
      /controller listener does not/,
    ],
  },
  {
    name: "every user needs a password",
    environment: { ...bitnami("SASL_PLAINTEXT"), ...USERS, KAFKA_CLIENT_PASSWORDS: "p" },
    error: /^KAFKA_CLIENT_PASSWORDS: it has 1 entries, but KAFKA_CLIENT_USERS has 2/,
  },
  {
    name: "a semicolon in a password cannot create another SCRAM user",
    environment: { ...bitnami("SASL_PLAINTEXT"), KAFKA_INTER_BROKER_PASSWORD: "n;admin:x" },
    error: /SCRAM users cannot have/,
  },
  {
    name: "they are ignored with a warning if no listener uses SASL",
    environment: { ...bitnami("PLAINTEXT"), ...USERS },
    values: { "initial.users": undefined },
    warnings: [/^KAFKA_CLIENT_PASSWORDS: ignored; no listener uses SASL$/],
  },
]);

testCases("Bitnami's TLS settings", [
  {
    name: "mounted keystores are used, and client certificates are required by default",
    files: { [`${CERTS}/kafka.keystore.jks`]: "", [`${CERTS}/kafka.truststore.jks`]: "" },
    environment: { ...bitnami("SSL"), KAFKA_CERTIFICATE_PASSWORD: "p" },
    values: {
      "ssl.keystore.location": `${CERTS}/kafka.keystore.jks`,
      "ssl.truststore.location": `${CERTS}/kafka.truststore.jks`,
      "ssl.keystore.password": "p",
      "ssl.truststore.password": "p",
      "ssl.client.auth": "required",
    },
  },
  {
    name: "explicit settings override the mounted truststore and the shared password",
    files: {
      [`${CERTS}/kafka.keystore.jks`]: "",
      [`${CERTS}/kafka.truststore.jks`]: "",
      [`${CERTS}/clients.p12`]: "",
    },
    environment: {
      ...bitnami("SSL"),
      KAFKA_CERTIFICATE_PASSWORD: "p",
      KAFKA_CFG_SSL_TRUSTSTORE_LOCATION: `/opt${CERTS}/clients.p12`,
      KAFKA_CFG_SSL_TRUSTSTORE_TYPE: "PKCS12",
      KAFKA_CFG_SSL_TRUSTSTORE_PASSWORD: "other",
    },
    values: {
      "ssl.truststore.location": `${CERTS}/clients.p12`,
      "ssl.truststore.type": "PKCS12",
      "ssl.truststore.password": "other",
      "ssl.keystore.password": "p",
    },
  },
  {
    name: "PEM files and client authentication per listener are applied",
    files: { [`${CERTS}/kafka.keystore.pem`]: "chain", [`${CERTS}/kafka.keystore.key`]: "key" },
    environment: {
      ...bitnami("SSL"),
      KAFKA_TLS_TYPE: "PEM",
      KAFKA_TLS_TRUSTSTORE_FILE: "/ca.pem",
      KAFKA_TLS_CLIENT_AUTH: "none",
      KAFKA_TLS_CLIENT_CLIENT_AUTH: "requested",
    },
    values: {
      "ssl.keystore.certificate.chain": "chain",
      "ssl.keystore.key": "key",
      "ssl.truststore.location": "/ca.pem",
      "ssl.truststore.type": "PEM",
      "ssl.client.auth": "none",
      "listener.name.client.ssl.client.auth": "requested",
    },
  },
  {
    name: "required client certificates without a TLS listener are rejected",
    environment: { ...bitnami("PLAINTEXT"), KAFKA_TLS_CLIENT_AUTH: "required" },
    error: /no listener uses TLS/,
  },
  {
    name: "ALLOW_PLAINTEXT_LISTENER=no without a secured listener is rejected",
    environment: { ...bitnami("PLAINTEXT"), ALLOW_PLAINTEXT_LISTENER: "no" },
    error: /^ALLOW_PLAINTEXT_LISTENER: no listener uses TLS or SASL/,
  },
]);
