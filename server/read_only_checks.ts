/** Stops a node from starting if its `takhin.remote.read.only` does not match its cluster. */
import type { MetadataImage } from "../cluster/image/metadata_image.ts";
import { isReadOnlyCluster, READ_ONLY_KEY } from "../cluster/image/read_only_mode.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { ConfigError } from "../config/parse.ts";

function fail(problem: string): never {
  throw new ConfigError(READ_ONLY_KEY, `${READ_ONLY_KEY}: ${problem}`);
}

/** Must be called before the metadata log is opened, because its first records fix the mode. */
export function checkReadOnlyConfig(config: BrokerConfig): void {
  if (!config.boolean(READ_ONLY_KEY)) return;
  const hasStore = config.boolean("remote.log.storage.system.enable") &&
    config.text("takhin.remote.url") !== null;
  if (!hasStore) {
    fail(
      "a read-only cluster needs the object store of its source; set " +
        "remote.log.storage.system.enable=true and takhin.remote.url",
    );
  }
  if (config.boolean("takhin.remote.new.topics")) {
    fail("a read-only cluster cannot tier its own topics; remove takhin.remote.new.topics");
  }
  if (!config.list("process.roles").includes("broker")) {
    fail("dedicated controllers are not supported; set process.roles=broker,controller");
  }
}

/** Does nothing if the node has not received the cluster's first records yet. */
export function checkReadOnlyMode(image: MetadataImage, config: BrokerConfig): void {
  const isReadOnly = isReadOnlyCluster(image);
  if (image.features.size === 0 || isReadOnly === config.boolean(READ_ONLY_KEY)) return;
  fail(
    isReadOnly
      ? "this cluster was created as a read-only cluster, and cannot become writable; set this " +
        "key to true, or create a writable cluster with `takhin remote restore`"
      : "this cluster was not created as a read-only cluster; remove this key, or start all " +
        "nodes with it on empty data directories",
  );
}
