import { assert, assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "./broker_config.ts";
import { ConfigError } from "./parse.ts";
import { remoteStoreOf } from "./remote_store.ts";

const ENABLED = { "remote.log.storage.system.enable": "true" };
const MEMBER = {
  "node.id": "1",
  "controller.listener.names": "CONTROLLER",
  "controller.quorum.voters": "1@a:9093,2@b:9093,3@c:9093",
};

const storeOf = (values: Record<string, string>) =>
  remoteStoreOf(new BrokerConfig(checkBrokerConfigs(Object.entries(values))));

Deno.test("remoteStoreOf() returns the configured location only if tiered storage is enabled", () => {
  const location = { url: "s3://bucket/a", endpoint: "http://127.0.0.1:9000", region: "eu-west-1" };
  const values = {
    "takhin.remote.url": location.url,
    "takhin.remote.endpoint": location.endpoint,
    "takhin.remote.region": location.region,
  };
  assertEquals(storeOf(values), null);
  assertEquals(storeOf({ ...values, ...ENABLED }), location);
  assertEquals(storeOf({ ...values, ...ENABLED, ...MEMBER }), location);
});

Deno.test("remoteStoreOf() defaults to a directory next to the first data directory of a single node", () => {
  assertEquals(
    storeOf({ ...ENABLED, "log.dirs": "/a b/data/,/c/data" })?.url,
    "file:///a%20b/remote",
  );
  assertEquals(storeOf({ ...ENABLED, ...MEMBER }), null);
});

Deno.test("an invalid store setting is rejected, and the error omits credentials", () => {
  const invalid = [
    ["takhin.remote.url", "s3://id:secret@bucket"],
    ["takhin.remote.url", "/var/remote"],
    ["takhin.remote.endpoint", "http://id:secret@host"],
    ["takhin.remote.region", "eu west"],
    ["takhin.remote.storage.class", "GLACIER"],
    ["takhin.remote.storage.class", "deep_archive"],
    ["takhin.remote.cache.bytes", "1048575"],
  ];
  for (const [key, value] of invalid) {
    const error = assertThrows(() => storeOf({ [key]: value }), ConfigError, key);
    assert(!error.message.includes("secret"), error.message);
  }
  assert(storeOf({ ...ENABLED, "takhin.remote.storage.class": "GLACIER_IR" }) !== null);
});
