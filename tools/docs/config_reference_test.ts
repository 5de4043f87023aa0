import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { BROKER_CONFIGS, type BrokerConfigName } from "../../config/broker/mod.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { nodeSettings } from "../../config/node_settings.ts";
import { TOPIC_CONFIGS } from "../../config/topic/topic_configs.ts";
import { referenceText, unusedText } from "./config_reference.ts";

const DOCUMENT = Deno.readTextFileSync(
  new URL("../../docs/reference/configuration.md", import.meta.url),
);

const UNUSED_NAMES = [
  ...unusedText().replace(/\s+/g, " ").matchAll(/`([^`]+)`( \([^)]+\))?/g),
];

/** Does the list name this key, or a family that it belongs to? */
function listedWithoutEffect(name: string, kind = ""): boolean {
  return UNUSED_NAMES.some(([, listed, of = ""]) =>
    of === kind &&
    (listed === name || listed.endsWith("*") && name.startsWith(listed.slice(0, -1)))
  );
}

Deno.test("a key is either documented as one that acts or listed as one without effect", () => {
  const reference = referenceText();
  for (const [name, { unused }] of Object.entries(BROKER_CONFIGS)) {
    assertEquals(reference.includes(`| \`${name}\` |`), unused === undefined, name);
    assertEquals(listedWithoutEffect(name), unused !== undefined, name);
  }
  for (const [name, { unused }] of Object.entries(TOPIC_CONFIGS)) {
    assertEquals(listedWithoutEffect(name, " (topic)"), unused !== undefined, name);
  }
});

Deno.test("keys without effect that begin alike are listed as one family, in narrow lines", () => {
  const text = unusedText();
  for (const family of ["remote.*", "group.share.*"]) {
    assert(text.includes(`\`${family}\``));
  }
  assertEquals(text.split("\n").filter((line) => line.length > 100), []);
});

Deno.test("docs/reference/configuration.md begins with a configuration that a node can start with", () => {
  const example = parseYaml(/```yaml\n(.*?)```/s.exec(DOCUMENT)![1]) as Record<string, string>;
  nodeSettings(new BrokerConfig(checkBrokerConfigs(Object.entries(example))));
});

Deno.test("docs/reference/configuration.md: the keys that matter first have their real defaults", () => {
  const [first] = DOCUMENT.split("## Where values come from");
  const rows = [...first.matchAll(/^\| `([^`]+)` +\| `([^`]+)` +\|/gm)];
  assertEquals(rows.length, 9); // advertised.listeners has none of its own.
  for (const [, name, value] of rows) {
    const declared = name === "log.dirs" ? "log.dir" : name as BrokerConfigName;
    assertEquals(BROKER_CONFIGS[declared].default, value, name);
  }
});
