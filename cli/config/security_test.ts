import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ConfigError } from "../../config/parse.ts";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { startNode } from "../../server/start_node.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { runWith } from "../testing/run.ts";

type Configs = Readonly<Record<string, string>>;

const AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const MAP = "listener.security.protocol.map";
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_a="sesame";';
const SASL_SSL: Configs = {
  "listeners": "SASL_SSL://127.0.0.1:0",
  "inter.broker.listener.name": "SASL_SSL",
  "sasl.enabled.mechanisms": "SCRAM-SHA-512",
  "ssl.keystore.type": "PEM",
  "ssl.keystore.location": testdataPath("tls/server.pem"),
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": testdataPath("tls/ca.crt"),
};
const PLAINTEXT: Configs = { "listeners": "PLAINTEXT://127.0.0.1:0" };
/** A listener that is not named after its protocol, with the map of Kafka's sample files. */
const CLIENT: Configs = {
  ...SASL_SSL,
  "listeners": "CLIENT://127.0.0.1:0",
  "inter.broker.listener.name": "CLIENT",
  [MAP]: "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,CLIENT:SASL_SSL",
};
const JAAS_FILE = "java.security.auth.login.config";
const ISSUER = "sasl.oauthbearer.expected.issuer";

const properties = (configs: Configs): string =>
  Object.entries(configs).map(([key, value]) => `${key}=${value}\n`).join("");

/** Runs a command with a properties file, environment variables and an empty data directory. */
async function runWithFile(command: string, text: string, environment: Configs = {}) {
  await using directory = await TemporaryDirectory.create();
  const path = directory.join("server.properties");
  await Deno.writeTextFile(path, text);
  const options = ["--config", path, "--set", `log.dirs=${directory.join("data")}`];
  return await runWith({ environment }, ...command.split(" "), ...options);
}

const check = (text: string, environment?: Configs) =>
  runWithFile("config check", text, environment);

/** A base configuration, the key to add with its value, and a part of the expected message. */
type Case = readonly [base: Configs, key: string, value: string, message: string];

const UNSAFE: readonly Case[] = [
  [PLAINTEXT, "principal.builder.class", "com.example.Builder", "cannot load the Java class"],
  [SASL_SSL, "listener.name.sasl_ssl.principal.builder.class", "a.B", "cannot load"],
  [PLAINTEXT, "create.topic.policy.class.name", "a.B", "would not be enforced"],
  [PLAINTEXT, "alter.config.policy.class.name", "a.B", "would not be enforced"],
  [SASL_SSL, "security.providers", "a.B", "security providers"],
  [PLAINTEXT, "authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", AUTHORIZER],
  [SASL_SSL, "listener.name.sasl.ssl.ssl.client.auth", "required", '"sasl" is not a listener'],
  [SASL_SSL, "listener.name.ssl.ssl.client.auth", "required", '"ssl" is not a listener'],
  [
    { ...SASL_SSL, [MAP]: "SSL:SSL,SASL_SSL:SASL_SSL" },
    "listener.name.ssl.ssl.client.auth",
    "required",
    "not its protocol",
  ],
  [CLIENT, "listener.name.sasl_ssl.ssl.client.auth", "required", "not its protocol"],
  [
    { ...CLIENT, "sasl.enabled.mechanisms": "OAUTHBEARER" },
    `listener.name.sasl_ssl.oauthbearer.${ISSUER}`,
    "a",
    "not its protocol",
  ],
  [SASL_SSL, `listener.name.sasl_ssl.scram-sha-512.${ISSUER}`, "a", "only to OAUTHBEARER"],
  [
    SASL_SSL,
    "listener.name.sasl_ssl.plain.sasl.kerberos.principal.to.local.rules",
    "DEFAULT",
    "only to GSSAPI",
  ],
  [PLAINTEXT, "security.inter.broker.protocol", "SSL", "does not use TLS"],
  [SASL_SSL, "listener.name.grpc.ssl.client.auth", "required", "is not a listener"],
  [SASL_SSL, "listener.name.SASL_SSL.ssl.client.auth", "required", "lower case"],
  [SASL_SSL, "listener.name.sasl_ssl.PLAIN.sasl.jaas.config", PLAIN, "lower case"],
  [SASL_SSL, "listener.name.sasl_ssl.scram.connections.max.reauth.ms", "1", "not a SASL mech"],
  [SASL_SSL, "listener.name.sasl_ssl.plain.ssl.client.auth", "required", "per mechanism"],
  [SASL_SSL, "listener.name.sasl_ssl.authorizer.class.name", AUTHORIZER, "per listener"],
  [SASL_SSL, "listener.name.http.takhin.http.auth", "required", "per listener"],
  [SASL_SSL, "listener.name.http.ssl.client.auth", "required", "https://"],
  [SASL_SSL, "listener.name.http.sasl.oauthbearer.expected.issuer", "a", "client listeners"],
  [PLAINTEXT, "ssl.client.auth", "required", "no listener uses TLS"],
  [PLAINTEXT, "listener.name.plaintext.ssl.client.auth", "required", "does not use TLS"],
  [PLAINTEXT, "listener.name.plaintext.plain.sasl.jaas.config", PLAIN, "does not use SASL"],
  [PLAINTEXT, "listener.name.plaintext.sasl.enabled.mechanisms", "none,PLAIN", "does not use SASL"],
  [PLAINTEXT, "listener.security.protocol.map", "PLAINTEXT:SSL,PLAINTEXT:PLAINTEXT", "both"],
  [PLAINTEXT, "initial.users", "admin:${env:PASSWORD}", "placeholder"],
  [
    { ...PLAINTEXT, "inter.broker.listener.name": "PLAINTEXT" },
    "security.inter.broker.protocol",
    "SSL",
    "does not use TLS",
  ],
];

Deno.test("config check and the embedding API reject a security setting that would be ignored", async () => {
  for (const [base, key, value, message] of UNSAFE) {
    const config = { ...base, [key]: value };
    const { code, err } = await check(properties(config));
    assertEquals(code, 2, key);
    assert(err.includes(key) && err.includes(message) && !err.includes("sesame"), err);
    const error = await assertRejects(() => startNode({ config, temporary: true }), ConfigError);
    assert(err.includes(error.message), `${error.message} is not in ${err}`);
  }
});

const SAFE: readonly Case[] = [
  [PLAINTEXT, "client.quota.callback.class", "a.B", "Java class"],
  [PLAINTEXT, "security.providers", "a.B", "Java class"],
  [PLAINTEXT, "sasl.enabled.mechanisms", "PLAIN", "no listener uses SASL"],
  [PLAINTEXT, "sasl.mechanism.controller.protocol", "PLAIN", "no listener uses SASL"],
  [PLAINTEXT, "java.security.auth.login.config", "jaas.conf", "no listener uses SASL"],
  [
    { ...CLIENT, "listener.name.client.ssl.client.auth": "required" },
    "listener.name.sasl_ssl.ssl.client.auth",
    "required",
    "no listener SASL_SSL",
  ],
  [CLIENT, "listener.name.sasl_ssl.plain.sasl.jaas.config", PLAIN, "no listener SASL_SSL"],
  [CLIENT, `listener.name.sasl_ssl.${ISSUER}`, "a", "no listener SASL_SSL"],
  [PLAINTEXT, "listener.name.plaintext.sasl.enabled.mechanisms", "none", "does not use SASL"],
  [PLAINTEXT, "listener.name.plaintext.connections.max.reauth.ms", "0", "does not use SASL"],
  [PLAINTEXT, "listener.name.other.ssl.client.auth", "none", "not a listener"],
  [PLAINTEXT, "max.connections.per.ip.overrides", "127.0.0.1:5,app-1:5", "replace app-1 with"],
  [PLAINTEXT, "listener.name.plaintext.max.connections", "5", "per listener"],
  [PLAINTEXT, "listener.name.other.num.network.threads", "5", "not a listener"],
  [PLAINTEXT, "listener.name.http.ssl.keystore.type", "PEM", "https://"],
  [
    { ...PLAINTEXT, [MAP]: "PLAINTEXT:PLAINTEXT,OTHER:SSL" },
    "listener.name.other.ssl.client.auth",
    "required",
    "no listener OTHER",
  ],
  [SASL_SSL, "ssl.client.auth", "required", "listener.name.sasl_ssl.ssl.client.auth"],
  [SASL_SSL, "listener.name.sasl_ssl.plain.sasl.jaas.config", PLAIN, "sasl.enabled.mechanisms"],
  [
    SASL_SSL,
    "principal.builder.class",
    "io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder",
    "",
  ],
];

Deno.test("config check accepts a harmless setting, and reports that it has no effect", async () => {
  for (const [base, key, value, message] of SAFE) {
    const { code, err } = await check(properties({ ...base, [key]: value }));
    assertEquals(code, 0, err);
    assert(err.includes(`${key} has no effect`) && err.includes(message), err);
  }
});

Deno.test("config check does not report a setting that takes effect", async () => {
  const config = { ...SASL_SSL, "listener.name.sasl_ssl.sasl.server.max.receive.size": "4096" };
  const { code, err } = await check(properties(config));
  assertEquals([code, err], [0, ""]);
});

Deno.test("a controller accepts a file that it shares with brokers", async () => {
  const { code, err } = await check(properties({
    "process.roles": "controller",
    "node.id": "1",
    "controller.quorum.voters": "1@127.0.0.1:9093",
    "listeners": "CONTROLLER://127.0.0.1:0",
    "controller.listener.names": "CONTROLLER",
    [MAP]: "CONTROLLER:PLAINTEXT,CLIENT:SASL_SSL",
    "ssl.client.auth": "required",
    "listener.name.client.plain.sasl.jaas.config": PLAIN,
  }));
  assertEquals(code, 0, err);
});

Deno.test("an unknown key in a properties file is an error only if it concerns security", async () => {
  const rejected = [
    "ssl.client.authentication=required",
    "SSL_CLIENT_AUTH=required",
    "KAFKA_AUTHORIZER_CLASS_NAME=a",
    "autorizer.class.name=a",
    "supper.users=User:a",
    "listener=SASL_SSL://:9092",
    "KAFKA_LISTENERS=SASL_SSL://:9092",
    "listener.protocol.map=PLAINTEXT:SSL",
    "listener.name.plaintext.client.auth=required",
    "listener.name.a.b.c.ssl.client.auth=required",
    "oauthbearer.sasl.server.callback.handler.class=a.B",
    'oauth.valid.issuer.uri="a"',
    "takhin.http.authentication=required",
    "takhin.mask.field=a",
    "takhin.encryption=true",
    "takhin.audit.file=a",
    "strimzi.authorization.client.id=a",
    "confluent.authorizer.access.rule.providers=CONFLUENT",
  ];
  for (const line of rejected) {
    const { code, err } = await check(line);
    assertEquals(code, 2, line);
    assert(err.includes(`:1: unknown key ${line.split("=")[0]} looks like`), err);
  }
  const ignored = [
    "zookeeper.ssl.client.enable=true",
    "zookeeper.set.acl=true",
    "sasl.mechanism=PLAIN",
    "security.protocol=SSL",
    "confluent.metrics.reporter.sasl.mechanism=PLAIN",
    "cruise.control.metrics.reporter.ssl.truststore.type=PEM",
    "inter.broker.protocol.version=3.0",
    "control.plane.listener.name=A",
    "num.partition=1",
    // The Confluent and Apache Docker images copy every KAFKA_ variable to the file.
    "ssl.keystore.filename=kafka.keystore.jks",
    "ssl.keystore.credentials=keystore_creds",
    "ssl.key.credentials=key_creds",
    "ssl.truststore.filename=kafka.truststore.jks",
    "ssl.truststore.credentials=truststore_creds",
    "confluent.security.event.logger.exporter.kafka.topic.replicas=1",
    "log4j.logger.kafka.authorizer.logger=INFO",
    "service.port.tcp.sasl=9093",
    "tls.port.9093.tcp.addr=127.0.0.1",
  ];
  const { code, err } = await check(ignored.join("\n"));
  assertEquals([code, err.match(/ is ignored/g)?.length], [0, ignored.length], err);
});

Deno.test("a repeated key is an error only if the later line is less secure", async () => {
  const weaker = [
    ["authorizer.class.name", AUTHORIZER, ""],
    ["takhin.http.auth", "required", "remote"],
    ["takhin.mask.fields", "email", "phone"],
    ["listeners", "SASL_SSL://:9093", "PLAINTEXT://:9092"],
    [MAP, "PLAINTEXT:PLAINTEXT,CLIENT:SASL_SSL", "PLAINTEXT:PLAINTEXT,CLIENT:SSL"],
    ["sasl.oauthbearer.jwks.endpoint.url", "file:/jwks.json", ""],
    ["allow.everyone.if.no.acl.found", "false", "true"],
  ];
  for (const [key, first, second] of weaker) {
    const { code, err } = await check(`${key}=${first}\n${key}=${second}\n`);
    assertEquals(code, 2, key);
    assert(err.includes(`:2: ${key} overrides a different value in line 1`), err);
  }
  const notWeaker = [
    ["takhin.http.auth", "none", "required"],
    ["takhin.http.auth", "required", "none", "required"],
    ["listeners", "PLAINTEXT://:9092", "PLAINTEXT://:9093"],
    [MAP, "PLAINTEXT:PLAINTEXT,SSL:SSL", "PLAINTEXT:PLAINTEXT"],
    ["confluent.metrics.reporter.security.protocol", "SSL", "PLAINTEXT"],
  ];
  for (const [key, ...values] of notWeaker) {
    const { code, err } = await check(values.map((value) => `${key}=${value}\n`).join(""));
    assertEquals([code, err.includes("overrides")], [0, true], err);
  }
});

Deno.test("an environment variable sets the key of a listener whose name has an underscore", async () => {
  const { out } = await runWithFile("config show --given", properties(SASL_SSL), {
    TAKHIN_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH: "required",
  });
  assert(/^listener\.name\.sasl_ssl\.ssl\.client\.auth .* required$/m.test(out), out);
  const { code, err } = await check(properties(SASL_SSL), {
    TAKHIN_LISTENER_NAME_EXTERNAL_SSL_CLIENT_AUTH: "required",
  });
  assertEquals(code, 2);
  assert(err.includes("TAKHIN_LISTENER_NAME_EXTERNAL_SSL_CLIENT_AUTH: "), err);
});

Deno.test("the security environment variables of Kafka's Docker images fail startup and config check", async () => {
  const variables = {
    KAFKA_AUTHORIZER_CLASS_NAME: AUTHORIZER,
    KAFKA_CFG_AUTHORIZER_CLASS_NAME: AUTHORIZER,
    KAFKA_CFG_SSL_KEYSTORE_PASSWORD: "sesame",
    KAFKA_LISTENERS: "PLAINTEXT://:9092,SASL_SSL://:9093",
    KAFKA_ADVERTISED_LISTENERS: "SSL://a:9093",
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "INTERNAL:PLAINTEXT,EXTERNAL:SASL_PLAINTEXT",
    KAFKA_LISTENER_NAME_MY__CLIENTS_SCRAM___SHA___256_SASL_JAAS_CONFIG: "sesame",
    KAFKA_SASL_ENABLED_MECHANISMS: "PLAIN",
    KAFKA_SSL_CLIENT_AUTH: "required",
    KAFKA_CONFLUENT_AUTHORIZER_ACCESS_RULE_PROVIDERS: "CONFLUENT",
    KAFKA_CLIENT_PASSWORDS: "sesame",
    KAFKA_TLS_CLIENT_AUTH: "required",
  };
  for (const [name, value] of Object.entries(variables)) {
    const { code, err } = await check("", { [name]: value });
    assertEquals(code, 2, name);
    assert(err.includes(name) && !err.includes("sesame"), err);
  }
});

Deno.test("environment variables of Kafka clients and of Kubernetes do not fail startup", async () => {
  const jaas = await Deno.makeTempFile({ prefix: "takhin_" });
  try {
    await Deno.writeTextFile(jaas, "KafkaClient { a.B required; };");
    const quiet = await check(`authorizer.class.name=${AUTHORIZER}`, {
      KAFKA_BROKERS: "SASL_SSL://a:9092",
      KAFKA_PORT: "tcp://127.0.0.1:9092",
      KAFKA_SERVICE_PORT_SSL: "9093",
      KAFKA_AUTHORIZER_SERVICE_HOST: "127.0.0.1",
      KAFKA_SECURITY_PROTOCOL: "SASL_SSL",
      KAFKA_SASL_MECHANISM: "PLAIN",
      KAFKA_SASL_USERNAME: "a",
      KAFKA_SSL_CA_LOCATION: "a",
      KAFKA_LOG_LEVEL: "debug",
      KAFKA_OPTS: `-Djava.security.auth.login.config=${jaas}`,
      KAFKA_AUTHORIZER_CLASS_NAME: AUTHORIZER,
    });
    assertEquals([quiet.code, quiet.err], [0, ""]);
  } finally {
    await Deno.remove(jaas);
  }
  const { code, err } = await check("", {
    KAFKA_SSL_TRUSTSTORE_LOCATION: "a",
    KAFKA_OPTS: `-Xmx1g -Djava.security.auth.login.config=${jaas}`,
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "CONTROLLER:PLAINTEXT,SSL:SSL",
  });
  assertEquals(code, 0);
  assert(err.includes("KAFKA_SSL_TRUSTSTORE_LOCATION: ignored"), err);
  assert(err.includes(`KAFKA_OPTS: ignored ${jaas}: `), err);
});

Deno.test("the JAAS file in the JVM's options applies unless the configuration names one", async () => {
  await using directory = await TemporaryDirectory.create();
  const valid = `${directory.path}/valid.conf`;
  const custom = `${directory.path}/custom.conf`;
  await Deno.writeTextFile(valid, `KafkaServer { ${PLAIN} };`);
  await Deno.writeTextFile(custom, "KafkaServer { a.B required; };");
  const config = { ...SASL_SSL, "sasl.enabled.mechanisms": "PLAIN" };
  const option = (path: string): string => `-Xmx1g -D${JAAS_FILE}=${path}`;
  for (const name of ["KAFKA_OPTS", "JAVA_TOOL_OPTIONS"]) {
    const { code, err } = await check(properties(config), { [name]: option(valid) });
    assertEquals([code, err], [0, ""]);
  }
  const environment = { KAFKA_OPTS: option(custom) };
  const rejected = await check(properties(config), environment);
  assertEquals(rejected.code, 2);
  assert(
    /KAFKA_OPTS: .*a\.B in section KafkaServer is not built in/.test(rejected.err),
    rejected.err,
  );
  const overridden = await check(properties({ ...config, [JAAS_FILE]: valid }), environment);
  assertEquals(overridden.code, 0);
  assert(overridden.err.includes(`KAFKA_OPTS: ignored ${custom}: `), overridden.err);
});

Deno.test("config check requires the credentials for other nodes only from a node that has peers", async () => {
  const common: Configs = {
    "controller.quorum.voters": "1@127.0.0.1:9093",
    "controller.listener.names": "CONTROLLER",
    [MAP]: "CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "sasl.mechanism.controller.protocol": "SCRAM-SHA-512",
  };
  const broker = await check(
    properties({ ...common, ...PLAINTEXT, "process.roles": "broker", "node.id": "2" }),
  );
  assertEquals(broker.code, 2);
  assert(broker.err.includes("must specify the credentials for SCRAM-SHA-512"), broker.err);
  const soleVoter = await check(properties({
    ...common,
    "process.roles": "controller",
    "node.id": "1",
    "listeners": "CONTROLLER://127.0.0.1:0",
  }));
  assertEquals(soleVoter.code, 0, soleVoter.err);
});
