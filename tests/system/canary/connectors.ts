/** Gives a canary to every secret that a plugin declares, and makes connectors fail in each stage. */
import { checkSecurityOptions } from "../../../connect/config/security_options.ts";
import { BUILT_IN_PLUGINS, kindOf } from "../../../connect/plugins/catalog.ts";
import type { PluginEntry } from "../../../connect/plugins/plugin.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import type { ConnectorConfig } from "../../support/connect/connect_api.ts";
import { fileSink, fileSource, waitForValues } from "../../support/connect/connect_node.ts";
import type { Site } from "./site.ts";

const secret = (site: Site, label: string) => site.canaries.plant("connector secret", label);

async function declaredSecrets(site: Site, plugin: PluginEntry): Promise<ConnectorConfig> {
  const keys = Object.entries((await plugin.load()).config);
  return Object.fromEntries(
    keys.filter(([, { type }]) => type === "PASSWORD").map(([name]) => [name, secret(site, name)]),
  );
}

/** Directs every plugin to the site's server. These keys hold secrets, but are not passwords. */
function addresses(site: Site): ConnectorConfig {
  const { external } = site;
  const [host, port] = external.split(":");
  return {
    "http.url": `http://${external}/?token=${secret(site, "http.url")}`,
    "connection.url": `jdbc:postgresql://${external}/db?password=${secret(site, "connection.url")}`,
    "store.url": `http://${external}`,
    "database.hostname": host,
    "database.port": port,
  };
}

async function create(site: Site, label: string, config: ConnectorConfig, state = "RUNNING") {
  const body = { name: site.name(label), config, initial_state: state };
  site.record("input", label, JSON.stringify(config));
  const { status, text } = await site.http("admin", "POST", "/connect/connectors", body);
  assertEquals(status, 201, text);
}

/** An ineffective security key is rejected, unless it belongs to a disabled transform. */
function ignoredKey(name: string): string {
  const [problem] = checkSecurityOptions({ type: "sink", config: {} }, { [name]: "value" });
  return problem?.severity === "error" ? `transforms.disabled.${name}` : name;
}

/** Most canaries are not valid for their keys, so a connector that ignores these keys stores them. */
async function storeDeclaredSecrets(site: Site): Promise<void> {
  const stored = { ...addresses(site) };
  for (const plugin of BUILT_IN_PLUGINS) {
    const secrets = await declaredSecrets(site, plugin);
    for (const [name, value] of Object.entries(secrets)) stored[ignoredKey(name)] = value;
    if (kindOf(plugin) !== "connector" || Object.keys(secrets).length === 0) continue;
    const { className } = plugin;
    const config = { name: "new", "connector.class": className, ...addresses(site), ...secrets };
    const path = `/connect/connector-plugins/${className}/config/validate`;
    const { status, text } = await site.http("admin", "PUT", path, config);
    assertEquals(status, 200, text);
  }
  assert(["database.password", "bearer.auth.token"].every((name) => ignoredKey(name) in stored));
  const sink = fileSink(site.directory.join("files", "unused"), site.encrypted);
  await create(site, "stored", { ...sink, ...stored }, "STOPPED");
}

function failingConfigs(site: Site): Record<string, ConnectorConfig> {
  const { canaries, external, masked, encrypted } = site;
  const file = site.input("secrets/file", `key=${canaries.plant("provided secret", "file")}`);
  site.input("secrets/entry", canaries.plant("provided secret", "dir"));
  const entry = `\${dir:${site.directory.join("secrets")}:entry}`;
  const http = {
    "connector.class": "HttpSink",
    "topics": `${masked},${encrypted}`,
    "key.converter": "StringConverter",
    "value.converter": "StringConverter",
    "http.url": addresses(site)["http.url"],
    "http.headers.additional": `a:\${file:${file}:key},b:${entry},c:${secret(site, "header")}`,
    "max.retries": "0",
  };
  const iceberg = {
    "connector.class": "IcebergSink",
    "topics": encrypted,
    "key.converter": "StringConverter",
    "value.converter": "JsonConverter",
    "value.converter.schemas.enable": "false",
    "iceberg.tables": "db.events",
    "iceberg.catalog.uri": `http://${external}`,
    "iceberg.catalog.header.x-key": secret(site, "catalog header"),
    "iceberg.catalog.s3.endpoint": `http://${external}`,
    "iceberg.catalog.s3.access-key-id": "id",
    "iceberg.catalog.s3.secret-access-key": secret(site, "table key"),
  };
  const cast = (topic: string) => ({
    ...fileSink(site.directory.join("files", topic), topic),
    "value.converter": "JsonConverter",
    "value.converter.schemas.enable": "false",
    "transforms": "cast",
    "transforms.cast.type": "org.apache.kafka.connect.transforms.Cast$Value",
    "transforms.cast.spec": "email:int32",
  });
  const deadLetters = (topic: string, hasHeaders: boolean) => ({
    "errors.tolerance": "all",
    "errors.log.enable": String(hasHeaders),
    "errors.log.include.messages": "true",
    "errors.deadletterqueue.topic.name": topic,
    "errors.deadletterqueue.context.headers.enable": String(hasHeaders),
  });
  return {
    "rejected": {
      ...http,
      ...deadLetters("dlq.rejected", true),
      "http.authorization.type": "static",
      "http.headers.authorization": `Bearer ${secret(site, "http.headers.authorization")}`,
    },
    "oauth": {
      ...http,
      "http.authorization.type": "oauth2",
      "oauth2.access.token.url": `http://${external}/token`,
      "oauth2.client.id": "id",
      "oauth2.client.secret": secret(site, "oauth2.client.secret"),
    },
    "catalog-token": { ...iceberg, "iceberg.catalog.token": secret(site, "catalog token") },
    "catalog-oauth": { ...iceberg, "iceberg.catalog.credential": `id:${secret(site, "catalog")}` },
    "registry": {
      ...fileSource(site.input("files/lines", "line\n"), "lines"),
      "value.converter": "AvroConverter",
      "value.converter.schema.registry.url": `http://user:\${env:CONNECTOR_SECRET}@${external}`,
    },
    "skips-masked": { ...cast(masked), ...deadLetters("dlq.masked", false) },
    "skips-encrypted": { ...cast(encrypted), ...deadLetters("dlq.encrypted", true) },
    "fails-masked": cast(masked),
    "fails-encrypted": cast(encrypted),
  };
}

/** Returns the connectors' names, once each has failed or has written all of its dead letters. */
export async function runConnectors(site: Site, recordsPerTopic: number): Promise<string[]> {
  await storeDeclaredSecrets(site);
  const configs = failingConfigs(site);
  await Promise.all(
    Object.entries(configs).map(async ([label, config]) => {
      await create(site, label, config);
      const topic = config["errors.deadletterqueue.topic.name"];
      if (topic !== undefined) {
        await waitForValues(site.client, topic, recordsPerTopic * config.topics.split(",").length);
        return;
      }
      const path = `/connect/connectors/${site.name(label)}/status`;
      const hasTrace = async () => (await site.http("admin", "GET", path)).text.includes('"trace"');
      await waitUntil(hasTrace, `${label} to fail`, { intervalMs: 200 });
    }),
  );
  return ["stored", ...Object.keys(configs)].map((label) => site.name(label));
}
