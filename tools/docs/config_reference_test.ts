import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { BROKER_CONFIGS, type BrokerConfigName } from "../../config/broker/mod.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { nodeSettings } from "../../config/node_settings.ts";
import { TOPIC_CONFIGS } from "../../config/topic/topic_configs.ts";
import { configReference } from "./config_reference.ts";
import { findCategory } from "./config_categories.ts";
import { ignoredKeysList } from "./ignored_keys.ts";

const GUIDE = Deno.readTextFileSync(new URL("../../docs/operate/configure.md", import.meta.url));

const [BROKER_TABLES] = configReference().split("## Topic configs");

const IGNORED = [...ignoredKeysList().replace(/\s+/g, " ").matchAll(/`([^`]+)`( \([^)]+\))?/g)];

/** Whether the list of ignored keys has this key, or a prefix that covers it. */
function isListedAsIgnored(name: string, suffix = ""): boolean {
  return IGNORED.some(([, listed, listedSuffix = ""]) =>
    listedSuffix === suffix &&
    (listed === name || listed.endsWith("*") && name.startsWith(listed.slice(0, -1)))
  );
}

function rowsOf(name: string): string[][] {
  return BROKER_TABLES.split("\n")
    .filter((line) => line.startsWith(`| \`${name}\` (`))
    .map((line) => line.split(" | "));
}

Deno.test("configuration reference: each key is either documented once or listed as ignored", () => {
  for (const [name, { unused }] of Object.entries(BROKER_CONFIGS)) {
    assertEquals(rowsOf(name).length, unused === undefined ? 1 : 0, name);
    assertEquals(isListedAsIgnored(name), unused !== undefined, name);
  }
  for (const [name, { unused }] of Object.entries(TOPIC_CONFIGS)) {
    assertEquals(isListedAsIgnored(name, " (topic)"), unused !== undefined, name);
  }
});

Deno.test("configuration reference: keys that are dynamic only in Kafka are not marked as dynamic", () => {
  for (const name of ["listeners", "listener.security.protocol.map", "ssl.client.auth"] as const) {
    assertEquals(
      [BROKER_CONFIGS[name].update, rowsOf(name)[0][2].includes("Dynamic:")],
      ["per-broker", false],
      name,
    );
  }
  assert(rowsOf("ssl.keystore.location")[0][2].includes("Dynamic: per-broker."));
});

Deno.test("configuration reference: shows both defaults if a cluster has a different one", () => {
  assertEquals(rowsOf("offsets.topic.replication.factor")[0][1], "`1` (cluster: `3`)");
});

Deno.test("subjectOf: throws for a key without a section", () => {
  assertThrows(() => findCategory("group.share.enable"), Error, "has no section");
});

Deno.test("ignored keys: keys with a common prefix are listed once, in lines of at most 100 columns", () => {
  const text = ignoredKeysList();
  assert(text.includes("`sasl.login.refresh.*`"));
  assertEquals(text.split("\n").filter((line) => line.length > 100), []);
});

Deno.test("docs/operate/configure.md: the example configuration is valid", () => {
  const example = parseYaml(/```yaml\n(.*?)```/s.exec(GUIDE)![1]) as Record<string, string>;
  nodeSettings(new BrokerConfig(checkBrokerConfigs(Object.entries(example))));
});

Deno.test("docs/operate/configure.md: the common settings have their declared defaults", () => {
  const section = GUIDE.split("\n## ").find((text) => text.startsWith("Common settings"))!;
  const rows = [...section.matchAll(/^\| `([^`]+)` +\| `([^`]+)` +\|/gm)];
  assertEquals(rows.length, 9); // The tenth, advertised.listeners, has no default value.
  for (const [, name, value] of rows) {
    const declared = name === "log.dirs" ? "log.dir" : name as BrokerConfigName;
    assertEquals(BROKER_CONFIGS[declared].default, value, name);
  }
});
