/** Creates credentials, dynamic configs and records, and copies the records with queues and streams. */
import { encodeCredentials } from "../../../client/mirror/source_credentials.ts";
import { writeMirrorSettings } from "../../../client/mirror/state.ts";
import { MIRROR_SETTINGS } from "../../../cluster/testing/mirror_controller.ts";
import { ROLES } from "../../../config/api_keys.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { CreateDelegationToken } from "../../../protocol/messages/38_create_delegation_token.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { Queue, RejectError } from "../../../sdk/queue/mod.ts";
import { codec, topic, Topology } from "../../../sdk/streams/mod.ts";
import { waitForValues } from "../../support/connect/connect_node.ts";
import { basic, bearer, plainJaas } from "../../support/credentials.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";
import { encode } from "../masking/secret.ts";
import type { Site } from "./site.ts";

export const RECORDS_PER_TOPIC = 2;

/** The stranger has no ACLs, the monitor may describe everything, and only its role limits a key. */
export async function addCallers(site: Site): Promise<void> {
  const { canaries, callers } = site;
  for (const caller of ["stranger", "monitor"]) {
    const password = canaries.plant("credential", caller);
    const file = site.input(`${caller}.password`, password);
    await site.clientCommand("user", "add", site.name(caller), "--password-file", file);
    callers.set(caller, basic(site.name(caller), password));
  }
  for (const resource of ["--topic=*", "--group=*", "--cluster"]) {
    const user = site.name("monitor");
    await site.clientCommand("acl", "add", user, "describe,describe-configs", resource);
  }
  for (const role of ROLES) {
    const options = ["--role", role, "--principal", "User:admin", "--json"];
    const created = await site.clientCommand("api-key", "create", site.name(role), ...options);
    const { key } = JSON.parse(created);
    canaries.register("credential", `${role} key`, key.split("_").at(-1));
    site.input(`${role}.key`, key);
    callers.set(`${role}-key`, bearer(key));
  }
  const { errorCode, hmac } = await site.client.request(CreateDelegationToken, {
    renewers: [{ principalType: "User", principalName: site.name("renewer") }],
  });
  assertEquals(errorCode, 0);
  canaries.register("credential", "delegation token", hmac);
  site.record("input", "delegation token", hmac.slice());
}

export async function failAuthentication(site: Site): Promise<void> {
  const mistyped = site.canaries.plant("credential", "mistyped");
  site.record("input", "mistyped", mistyped);
  const key = site.callers.get("read-key")!.authorization.replace(/.*_/, "takhin_other_");
  for (
    const headers of [basic(site.name("unknown"), mistyped), bearer(mistyped), basic(key, "x")]
  ) {
    const { status } = await site.http("anonymous", "GET", "/api/v1/me", undefined, headers);
    assertEquals(status, 401);
  }
}

export async function setDynamicSecrets(site: Site): Promise<void> {
  const plant = (label: string) => site.canaries.plant("dynamic secret", label);
  const jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
  const url = "listener.name.sasl_plaintext.sasl.oauthbearer.jwks.endpoint.url";
  const changes = [
    ["1", url, `https://user:${plant("URL")}@${site.external}/`, true],
    ["", "rsm.config.dynamic", plant("cluster-wide"), true],
    ["", "some.plugin.key", plant("unknown key"), true],
    ["1", jaas, plainJaas({ plain: plant("per broker") }), true],
    ["1", jaas, `PlainLoginModule required user_a=x ${plant("malformed")};`, false],
  ] as const;
  for (const [resourceName, name, value, isValid] of changes) {
    site.record("input", name, value);
    const { responses: [result] } = await site.client.request(IncrementalAlterConfigs, {
      resources: [{
        resourceType: 4,
        resourceName,
        configs: [{ name, value, configOperation: 0 }],
      }],
    });
    assertEquals(result.errorCode === 0, isValid, `${name}: ${result.errorMessage}`);
    site.record("kafka", "IncrementalAlterConfigs", JSON.stringify(result));
  }
}

/** The credentials span several config values. They are malformed at first, so that their parser fails. */
export async function setMirrorCredentials(site: Site): Promise<void> {
  const plant = (label: string) => site.canaries.plant("mirror secret", label);
  const settings = { ...MIRROR_SETTINGS, source: site.external };
  const password = plant("first value").padEnd(10_000) + plant("second value");
  const valid = encodeCredentials({ sasl: { mechanism: "PLAIN", user: "mirror", password } });
  for (const credentials of [plant("malformed"), valid]) {
    site.record("input", "mirror credentials", credentials);
    await writeMirrorSettings(site.client, settings, credentials);
  }
}

/** Each topic gets a valid and an invalid JSON value, and compresses them. */
export async function produceCanaries(site: Site): Promise<void> {
  const topics = [[site.masked, "masked field"], [site.encrypted, "encrypted record"]] as const;
  for (const [name, kind] of topics) {
    const plant = (part: string) => site.canaries.plant(kind, part);
    const isEncrypted = String(name === site.encrypted);
    const configs = { "compression.type": "gzip", "takhin.encryption": isEncrypted };
    await addTopic(site.client, name, { configs });
    const records = [`"${plant("value")}"`, plant("invalid value")].map((email) => ({
      key: encode(`{"email":"${plant("key")}"}`),
      value: encode(`{"email":${email}}`),
      headers: [[encode("email"), encode(plant("header"))] as const],
      timestamp: Date.now(),
    }));
    await produceRecords(site.client, name, records);
  }
  const path = `/registry/subjects/${site.name("subject")}/versions`;
  assertEquals((await site.http("admin", "POST", path, { schema: '"string"' })).status, 200);
}

export async function rejectJobs(site: Site, source: string): Promise<void> {
  const queue = new Queue(source, { bootstrapServers: site.address, sasl: site.sasl });
  try {
    await queue.setup({ deadLetterTopic: `dlq.${source}` });
    queue.work(() => Promise.reject(new RejectError("rejected")), { onError() {} });
    await waitForValues(site.client, `dlq.${source}`, RECORDS_PER_TOPIC);
  } finally {
    await queue.close();
  }
}

/** Copies the values to a repartition topic and a changelog. */
export async function runTopology(site: Site, source: string): Promise<void> {
  const output = `${source}-lengths`;
  // An output topic inherits nothing, but its records keep their headers.
  await addTopic(site.client, output, { configs: { "takhin.encryption": "true" } });
  const topology = new Topology(`${source}-app`);
  topology.stream(topic(source, codec.string, codec.string))
    .keyBy("by-value", (value) => value, codec.string, codec.string)
    .reduce("latest", (_, value) => value)
    .toStream()
    .map((value) => String(value?.length))
    .keyBy("by-length", (length) => length, codec.string, codec.string)
    .to(topic(output, codec.string, codec.string));
  const application = await topology.start({ bootstrapServers: site.address, sasl: site.sasl });
  try {
    await waitForValues(site.client, output, RECORDS_PER_TOPIC);
  } finally {
    await application.stop();
  }
}
