import { fileURLToPath } from "node:url";
import { checkNodeConfig } from "../broker/configs/node_config.ts";
import { INCARNATION_RESOURCE, incarnationOf } from "../cluster/image/incarnation.ts";
import { ConfigResourceType, EMPTY_IMAGE } from "../cluster/image/metadata_image.ts";
import { readStoredImage } from "../cluster/metadata/stored_image.ts";
import { BrokerConfig } from "../config/broker_config.ts";
import { ConfigError } from "../config/parse.ts";
import { remoteStoreOf } from "../config/remote_store.ts";
import { systemFiles } from "../lib/fs/files.ts";
import { silentLog } from "../lib/logging/log_output.ts";
import { assert, assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { waitUntil } from "../lib/testing/wait.ts";
import { ErrorCode } from "../protocol/errors.ts";
import { DescribeConfigs } from "../protocol/messages/32_describe_configs.ts";
import { AlterConfigs } from "../protocol/messages/33_alter_configs.ts";
import { IncrementalAlterConfigs } from "../protocol/messages/44_incremental_alter_configs.ts";
import { ListConfigResources } from "../protocol/messages/74_list_config_resources.ts";
import { createTopic } from "../tests/support/test_broker.ts";
import { WireClient } from "../tests/support/wire_client.ts";
import { startBroker } from "./start_broker.ts";
import { withTemporaryData } from "./temporary_data.ts";
import { checkTiering } from "./tiering_checks.ts";

type Configs = Readonly<Record<string, string>>;

const ENABLED = { "remote.log.storage.system.enable": "true" };
const ABANDON = { "takhin.remote.abandon.kafka.segments": "true" };
const TIERED = { configs: { "remote.storage.enable": "true" } };

/** A data directory on which brokers with different configs run one after another. */
function dataDirectory() {
  const root = Deno.makeTempDirSync({ prefix: "takhin_" });
  const base = { "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": `${root}/data` };
  return {
    async run(config: Configs, use?: (client: WireClient) => Promise<unknown>): Promise<void> {
      await using broker = await startBroker({ config: { ...base, ...config } });
      using client = await WireClient.connect(broker.listeners[0].port);
      await use?.(client);
    },
    hasStore: () => systemFiles.exists(`${root}/remote/store.json`),
    incarnation: () =>
      incarnationOf(readStoredImage(systemFiles, `${root}/data/__cluster_metadata-0`)),
    [Symbol.dispose]: () => Deno.removeSync(root, { recursive: true }),
  };
}

Deno.test("a broker with tiered topics does not start without an object store", async () => {
  using data = dataDirectory();
  await data.run(ENABLED, (client) => createTopic(client, "orders", TIERED));
  for (const config of [{}, ABANDON]) {
    const message = "orders; set remote.log.storage.system.enable=true";
    await assertRejects(() => data.run(config), ConfigError, message);
  }
  await data.run(ENABLED);
});

Deno.test("a broker starts on topics that Kafka tiered only if their remote segments are abandoned", async () => {
  using data = dataDirectory();
  await data.run({}, (client) => createTopic(client, "__remote_log_metadata"));
  await data.run(ENABLED, (client) => createTopic(client, "orders", TIERED));
  for (const config of [{}, ENABLED]) {
    await assertRejects(() => data.run(config), ConfigError, Object.keys(ABANDON)[0]);
    await data.run({ ...config, ...ABANDON });
  }
});

Deno.test("a cluster member with tiered storage but no URL starts with a warning", () => {
  const config = new BrokerConfig(
    new Map(Object.entries({
      ...ENABLED,
      "process.roles": "controller",
      "controller.listener.names": "CONTROLLER",
    })),
  );
  const remedies: unknown[] = [];
  checkTiering(EMPTY_IMAGE, config, {
    ...silentLog,
    warn: (_, fields) => remedies.push(fields?.remedy),
  });
  assertEquals(remedies.map((remedy) => String(remedy).includes("takhin.remote.url")), [true]);
});

Deno.test("the configs of Kafka's tiered storage plugins are ignored with a warning", () => {
  const plugin = {
    "remote.log.storage.manager.class.name": "org.example.RemoteStorageManager",
    "rsm.config.storage.aws.secret.access.key": "secret",
    "rlmm.config.remote.log.metadata.common.client.security.protocol": "SASL_SSL",
    "rlmm.config.remote.log.metadata.common.client.ssl.truststore.password": "secret",
  };
  const { ignored } = checkNodeConfig({ ...ENABLED, ...plugin });
  assertEquals(
    ignored.map(({ key, isNotable }) => [key, isNotable]),
    Object.keys(plugin).map((key) => [key, true]),
  );
});

Deno.test("the incarnation survives restarts, and no request can read, list or alter it", async () => {
  using data = dataDirectory();
  await data.run({});
  assertEquals(data.incarnation(), null);
  await data.run(ENABLED);
  const first = data.incarnation();
  assertEquals(first?.generation, 0);
  await data.run(ENABLED, async (client) => {
    const resource = {
      resourceType: ConfigResourceType.BROKER,
      resourceName: INCARNATION_RESOURCE,
    };
    const config = { name: "takhin.remote.generation", value: "7", configOperation: 0 };
    const resources = [{ ...resource, configurationKeys: null, configs: [config] }];
    const results = [
      ...(await client.request(DescribeConfigs, 4, { resources })).results,
      ...(await client.request(AlterConfigs, 2, { resources })).responses,
      ...(await client.request(IncrementalAlterConfigs, 1, { resources })).responses,
    ];
    assertEquals(
      results.map(({ errorCode }) => errorCode),
      Array(3).fill(ErrorCode.INVALID_REQUEST),
    );
    const { configResources } = await client.request(ListConfigResources, 1, { resourceTypes: [] });
    assertEquals(new Set(configResources.map(({ resourceName }) => resourceName)), new Set(["1"]));
  });
  assertEquals(data.incarnation(), first);
});

Deno.test("the default object store of a temporary broker is deleted with its data", async () => {
  await withTemporaryData(ENABLED, (values, release) => {
    const store = fileURLToPath(
      remoteStoreOf(new BrokerConfig(new Map(Object.entries(values))))!.url,
    );
    Deno.mkdirSync(store);
    release!();
    assert(!systemFiles.exists(store));
    return Promise.resolve();
  });
});

Deno.test("plugin configs require a URL, unless the default store already exists", async () => {
  using data = dataDirectory();
  const plugin = { ...ENABLED, "rsm.config.storage.s3.bucket.name": "archive" };
  await assertRejects(() => data.run(plugin), ConfigError, "takhin.remote.url");
  await data.run(ENABLED, () => waitUntil(data.hasStore));
  await data.run(plugin);
});
