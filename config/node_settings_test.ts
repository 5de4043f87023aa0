import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "./broker_config.ts";
import { nodeSettings } from "./node_settings.ts";
import { ConfigError } from "./parse.ts";

function settingsOf(configs: Record<string, string>) {
  return nodeSettings(new BrokerConfig(checkBrokerConfigs(Object.entries(configs))));
}

/**
 * Asserts that the settings are rejected with a message that starts with the key and contains the
 * fix.
 */
function assertInvalid(configs: Record<string, string>, key: string, remedy: string): void {
  const error = assertThrows(() => settingsOf(configs), ConfigError, remedy);
  assertEquals(error.key, key);
  assertEquals(error.message.startsWith(`${key}: `), true, error.message);
}

Deno.test("nodeSettings: without configuration, the node and cluster IDs are left to the data directory", () => {
  assertEquals(settingsOf({}), {
    nodeId: null,
    clusterId: null,
    logDirs: ["./data"],
    metadataLogDir: "./data",
    membership: {
      isBroker: true,
      isController: true,
      isMultiNode: false,
      hasOtherControllers: false,
    },
  });
});

Deno.test("nodeSettings: log.dirs overrides log.dir, and the first directory holds the metadata log", () => {
  const settings = settingsOf({ "log.dir": "/a", "log.dirs": "/b, /c" });
  assertEquals(settings.logDirs, ["/b", "/c"]);
  assertEquals(settings.metadataLogDir, "/b");
  assertEquals(settingsOf({ "log.dir": "/a,/b" }).logDirs, ["/a", "/b"]);
  const separate = settingsOf({ "log.dirs": "/b", "metadata.log.dir": "/m" });
  assertEquals([separate.logDirs, separate.metadataLogDir], [["/b"], "/m"]);
});

Deno.test("nodeSettings: the ID comes from node.id or broker.id, which must agree", () => {
  assertEquals(settingsOf({ "node.id": "7" }).nodeId, 7);
  assertEquals(settingsOf({ "broker.id": "7" }).nodeId, 7);
  assertEquals(settingsOf({ "node.id": "7", "broker.id": "7" }).nodeId, 7);
  assertEquals(settingsOf({ "node.id": "7", "broker.id": "-1" }).nodeId, 7);
  assertEquals(settingsOf({ "broker.id": "-1" }).nodeId, null);
  const contradiction = { "node.id": "7", "broker.id": "8" };
  assertInvalid(contradiction, "broker.id", "must equal node.id (7) or be unset");
});

Deno.test("nodeSettings: uses the configured cluster.id", () => {
  const id = "SBPLDKBhRv-bnLLGkySCcg";
  assertEquals(settingsOf({ "cluster.id": id }).clusterId, id);
});

Deno.test("nodeSettings: queued.max.request.bytes must fit the largest request", () => {
  const queue = (bytes: string) => ({
    "queued.max.request.bytes": bytes,
    "socket.request.max.bytes": "1000",
  });
  settingsOf(queue("-1"));
  settingsOf(queue("1000"));
  const remedy = "must be at least socket.request.max.bytes (1000)";
  assertInvalid(queue("999"), "queued.max.request.bytes", remedy);
});
