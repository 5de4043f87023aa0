import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../../lib/testing/assert.ts";
import { internalListeners, replacedSettings } from "./internal_listeners.ts";
import type { Configs } from "./node_configs.ts";

const MAP = "listener.security.protocol.map";
const AUTHORIZER = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
};
const SCRAM = {
  "listeners": "SASL_SSL://localhost:9092",
  "inter.broker.listener.name": "SASL_SSL",
  "sasl.enabled.mechanisms": "SCRAM-SHA-512",
};
const TLS = { "listeners": "SSL://localhost:9092", "security.inter.broker.protocol": "SSL" };

function generate(configs: Configs) {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
  return internalListeners(config, { username: "node", password: "secret" });
}

/** The listeners that use the generated credential. */
function generatedListeners(configs: Configs): string[] {
  return Object.keys(generate(configs).overrides)
    .flatMap((key) => /^listener\.name\.(\w+)\.plain\.sasl\.jaas\.config$/.exec(key)?.[1] ?? []);
}

Deno.test("internal listeners: are generated only if the nodes have no other way to authenticate", () => {
  const both = ["controller", "internode"];
  const cases: [Configs, string[]][] = [
    [{}, []],
    [{ ...AUTHORIZER, "super.users": "User:admin; User:ANONYMOUS" }, []],
    [AUTHORIZER, both],
    [SCRAM, both],
    [{ ...SCRAM, ...AUTHORIZER, "super.users": "User:ANONYMOUS" }, both],
    [{ ...SCRAM, "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512" }, ["controller"]],
    [{ ...SCRAM, "sasl.enabled.mechanisms": "GSSAPI" }, ["controller"]],
    [{ ...SCRAM, [MAP]: "SASL_SSL:SASL_SSL,CONTROLLER:SSL" }, ["internode"]],
    [TLS, ["controller"]],
    [{ ...TLS, ...AUTHORIZER }, both],
    [{ ...TLS, ...AUTHORIZER, "ssl.client.auth": "required" }, ["controller"]],
  ];
  for (const [configs, expected] of cases) {
    assertEquals(generatedListeners(configs), expected, JSON.stringify(configs));
  }
});

Deno.test("internal listeners: the generated user joins the configured super users", () => {
  const { overrides } = generate({ ...SCRAM, ...AUTHORIZER, "super.users": "User:admin" });
  assertEquals(overrides["super.users"], "User:admin;User:node");
});

Deno.test("internal listeners: a PLAINTEXT controller listener that the authorizer denies is rejected", () => {
  const configs = { ...AUTHORIZER, [MAP]: "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT" };
  assertStringIncludes(assertThrows(() => generate(configs), ConfigError).message, "remove that");
});

Deno.test("internal listeners: the settings that they replace are reported", () => {
  const replaced = (configs: Configs) =>
    replacedSettings(configs, { ...configs, ...generate(configs).overrides as Configs });
  assertEquals(replaced(TLS), []);
  assertEquals(replaced({ ...TLS, ...AUTHORIZER }), ["security.inter.broker.protocol"]);
  const controller = "sasl.mechanism.controller.protocol";
  assertEquals(replaced({ ...TLS, [controller]: "GSSAPI" }), [controller]);
});
