/** The defaults and TLS variables of Bitnami's image. */
import { applyBitnamiUsers } from "./bitnami_users.ts";
import { type Draft, reject } from "./draft.ts";

/** Variables that only Bitnami's image reads. */
const BITNAMI_VARIABLE = new RegExp(
  "^(?:ALLOW_PLAINTEXT_LISTENER$|KAFKA_(?:" + [
    "CFG_|TLS_|ENABLE_KRAFT$|CERTIFICATE_PASSWORD$",
    "(?:CLIENT|INTER_BROKER|CONTROLLER)_(?:USER|PASSWORD)S?$",
  ].join("|") + "))",
);

/** The image copies the second directory over the first. */
export const BITNAMI_CONFIG_DIRECTORIES = ["/opt/bitnami/kafka/config", "/bitnami/kafka/config"];

/** The image starts from Kafka's sample file, which sets all of these to 1. */
const SAMPLE_FILE_KEYS = [
  "offsets.topic.replication.factor",
  "transaction.state.log.replication.factor",
  "transaction.state.log.min.isr",
  "share.coordinator.state.topic.replication.factor",
  "share.coordinator.state.topic.min.isr",
];

export function applyBitnamiVariables(draft: Draft): void {
  if (!Object.keys(draft.environment).some((name) => BITNAMI_VARIABLE.test(name))) return;
  if (draft.originOf("process.roles").startsWith("KAFKA_CFG_")) {
    for (const key of SAMPLE_FILE_KEYS) draft.setDefault(key, "1");
  }
  const isSecured = [...draft.protocols.values()].some((each) => /^(?:SSL$|SASL_)/.test(each));
  if (/^(?:no|false)$/i.test(draft.variable("ALLOW_PLAINTEXT_LISTENER")) && !isSecured) {
    reject(
      "ALLOW_PLAINTEXT_LISTENER",
      "no listener uses TLS or SASL; secure one, or set it to yes",
    );
  }
  applyClientAuth(draft);
  if (draft.usesTls) applyCertificates(draft);
  applyBitnamiUsers(draft, mountedFile(draft, "kafka_jaas.conf"));
}

function mountedFile(draft: Draft, name: string): string | undefined {
  return BITNAMI_CONFIG_DIRECTORIES.map((directory) => `${directory}/${name}`)
    .findLast((path) => draft.files.exists(path));
}

function applyClientAuth(draft: Draft): void {
  for (const name of Object.keys(draft.environment)) {
    const match = /^KAFKA_TLS_(?:(\w+)_)?CLIENT_AUTH$/.exec(name);
    if (match === null || draft.variable(name) === "") continue;
    const prefix = match[1] === undefined ? "" : `listener.name.${match[1].toLowerCase()}.`;
    const key = `${prefix}ssl.client.auth`;
    if (draft.isFromKafka(key) && draft.get(key) !== draft.variable(name)) {
      reject(name, `${draft.originOf(key)} sets ${key} to a different value; unset one of them`);
    }
    draft.set(key, draft.variable(name), name);
  }
}

function applyCertificates(draft: Draft): void {
  const type = draft.variable("KAFKA_TLS_TYPE").toUpperCase() || "JKS";
  if (type !== "JKS" && type !== "PEM") {
    reject("KAFKA_TLS_TYPE", `invalid value "${type}"; expected JKS or PEM`);
  }
  const extension = type.toLowerCase();
  const keystore = mountedFile(draft, `certs/kafka.keystore.${extension}`);
  // Bitnami requires client certificates by default, and a file may rely on that.
  if (keystore !== undefined || draft.originOf("listeners").startsWith("KAFKA_CFG_")) {
    draft.setDefault("ssl.client.auth", "required");
  }
  const source = draft.variable("KAFKA_TLS_TYPE") === "" ? undefined : "KAFKA_TLS_TYPE";
  const truststore = draft.variable("KAFKA_TLS_TRUSTSTORE_FILE") ||
    mountedFile(draft, `certs/kafka.truststore.${extension}`);
  if (truststore !== undefined) {
    draft.set("ssl.truststore.type", type, source);
    draft.set("ssl.truststore.location", draft.files.resolve(truststore), source);
  }
  if (keystore !== undefined) draft.set("ssl.keystore.type", type, source);
  if (keystore !== undefined && type === "JKS") {
    draft.set("ssl.keystore.location", draft.files.resolve(keystore), source);
  } else if (keystore !== undefined) {
    const key = mountedFile(draft, "certs/kafka.keystore.key") ?? keystore.replace(/pem$/, "key");
    draft.set(
      "ssl.keystore.certificate.chain",
      draft.files.read(keystore, "KAFKA_TLS_TYPE"),
      source,
    );
    draft.set("ssl.keystore.key", draft.files.read(key, "KAFKA_TLS_TYPE"), source);
  }
  const password = draft.environment.KAFKA_CERTIFICATE_PASSWORD ?? "";
  if (password === "") return;
  for (const store of type === "JKS" ? ["key", "keystore", "truststore"] : ["key"]) {
    draft.set(`ssl.${store}.password`, password, "KAFKA_CERTIFICATE_PASSWORD");
  }
}
