import { assert, assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "./broker_config.ts";
import { requireConsistent } from "./broker_consistency.ts";
import { ConfigError } from "./parse.ts";
import { remoteStoreOf, s3EndpointOf, storeNameOf } from "./remote_store.ts";

const ENABLED = { "remote.log.storage.system.enable": "true" };
const MEMBER = {
  "node.id": "1",
  "controller.listener.names": "CONTROLLER",
  "controller.quorum.voters": "1@a:9093,2@b:9093,3@c:9093",
};

function configOf(values: Record<string, string>): BrokerConfig {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(values)));
  requireConsistent(config);
  return config;
}

const storeOf = (values: Record<string, string>) => remoteStoreOf(configOf(values));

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
    ["takhin.remote.url", "az://logs/prod./a"],
    ["takhin.remote.endpoint", "https://main.blob.core.windows.net/?sv=1&sig=secret"],
    ["takhin.remote.endpoint", "http://id:secret@host"],
    ["takhin.remote.endpoint", "AccountName=main;AccountKey=secret=="],
    ["takhin.remote.url", "BlobEndpoint=https://host;SharedAccessSignature=sv=1&sig=secret"],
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

Deno.test("a setting is rejected only for the stores that cannot honor it", () => {
  const rejectedSchemes = (key: string, value: string) =>
    ["s3", "gs", "az"].filter((scheme) => {
      try {
        configOf({ "takhin.remote.url": `${scheme}://logs`, [key]: value });
        return false;
      } catch (error) {
        assert(error instanceof ConfigError && error.message.startsWith(key), String(error));
        return true;
      }
    });
  assertEquals(rejectedSchemes("takhin.remote.sse.algorithm", "AES256"), ["gs", "az"]);
  assertEquals(rejectedSchemes("takhin.remote.sse.kms.key.id", "alias/logs"), ["gs", "az"]);
  assertEquals(rejectedSchemes("takhin.remote.storage.class", "Archive"), ["s3", "az"]);
});

Deno.test("remoteStoreOf() uses a metadata service only if the config asks for it", () => {
  const values = { ...ENABLED, "takhin.remote.url": "gs://logs" };
  assertEquals(storeOf(values)?.usesMetadataService, undefined);
  const withService = { ...values, "takhin.remote.credentials": "metadata-service" };
  assertEquals(storeOf(withService)?.usesMetadataService, true);
});

Deno.test("s3EndpointOf() never returns the endpoint of another cloud", () => {
  const endpoint = "https://store.example.org";
  const endpointFor = (url: string) =>
    s3EndpointOf(configOf({ "takhin.remote.url": url, "takhin.remote.endpoint": endpoint }));
  assertEquals(endpointFor("s3://logs"), endpoint);
  assertEquals(endpointFor("file:///remote"), endpoint);
  assertEquals(endpointFor("gs://logs"), null);
  assertEquals(endpointFor("az://logs"), null);
});

Deno.test("an Azure endpoint is rejected if it names a container or another service", () => {
  const problems = {
    "https://main.blob.core.windows.net/logs": "must not include the container",
    "http://127.0.0.1:10000/devstoreaccount1/logs": "must not include the container",
    "https://blobs.example.org/my-logs": "must not include the container",
    "https://main.dfs.core.windows.net": "another service",
    "https://main.z13.web.core.windows.net": "another service",
  };
  for (const [endpoint, problem] of Object.entries(problems)) {
    const values = { "takhin.remote.url": "az://logs", "takhin.remote.endpoint": endpoint };
    assertThrows(() => configOf(values), ConfigError, problem);
  }
});

Deno.test("storeNameOf() includes the Azure account, but nothing else of the endpoint", () => {
  const nameOf = (url: string, endpoint: string) =>
    storeNameOf(
      storeOf({ ...ENABLED, "takhin.remote.url": url, "takhin.remote.endpoint": endpoint })!,
    );
  const endpoints = [
    "https://main.blob.core.windows.net/",
    "https://main-secondary.blob.core.windows.net",
    "https://main-internetrouting.blob.core.windows.net",
    "https://main.privatelink.blob.core.usgovcloudapi.net",
    "https://main.z12.blob.storage.azure.net",
    "http://127.0.0.1:10000/main/",
    "http://127.0.0.1:10000/main-secondary",
  ];
  for (const endpoint of endpoints) {
    assertEquals(nameOf("az://logs/a/", endpoint), "az://logs/a main", endpoint);
    assertEquals(nameOf("s3://logs/a/", endpoint), "s3://logs/a", endpoint);
  }
  assertEquals(nameOf("az://logs", "https://blobs.example.org"), "az://logs");
});
