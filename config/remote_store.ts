/** The location of a node's object store for tiered storage, derived from its configuration. */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { StoreLocation } from "../lib/object_store/object_store.ts";
import type { BrokerConfig } from "./broker_config.ts";
import { membershipOf } from "./membership.ts";

/** The name of the default store, which is next to the first data directory. */
const DEFAULT_DIRECTORY = "remote";

/** The location depends only on static configs, so it never changes. */
const locations = new WeakMap<BrokerConfig, StoreLocation | null>();

/**
 * Returns null if tiered storage is disabled, or if a member of a multi-node cluster has no URL: its
 * default directory would not be shared with the other nodes.
 */
export function remoteStoreOf(config: BrokerConfig): StoreLocation | null {
  let location = locations.get(config);
  if (location === undefined) {
    location = locate(config);
    locations.set(config, location);
  }
  return location;
}

function locate(config: BrokerConfig): StoreLocation | null {
  if (!config.boolean("remote.log.storage.system.enable")) return null;
  const url = config.text("takhin.remote.url") ?? defaultUrl(config);
  if (url === null) return null;
  const addressingStyle = config.text("takhin.remote.addressing.style");
  const sseAlgorithm = config.text("takhin.remote.sse.algorithm");
  const kmsKeyId = config.text("takhin.remote.sse.kms.key.id");
  return {
    url,
    endpoint: config.text("takhin.remote.endpoint"),
    region: config.text("takhin.remote.region"),
    ...addressingStyle !== null && { addressingStyle },
    ...sseAlgorithm !== null && { sseAlgorithm },
    ...kmsKeyId !== null && { kmsKeyId },
  };
}

function defaultUrl(config: BrokerConfig): string | null {
  if (membershipOf(config, config.number("node.id")).isMultiNode) return null;
  return pathToFileURL(resolve(config.logDirs[0], "..", DEFAULT_DIRECTORY)).href;
}

/** Returns how to give an object store to a node that has none. */
export function missingStoreRemedy(config: BrokerConfig): string {
  return config.boolean("remote.log.storage.system.enable")
    ? "set takhin.remote.url to the same object store on every node, including controllers"
    : "set remote.log.storage.system.enable=true on every node, including controllers";
}

/** In a read-only cluster, an auto-created topic would take the name of one that is not imported yet. */
export function autoCreatesTopics(config: BrokerConfig): boolean {
  return config.boolean("auto.create.topics.enable") && !config.boolean("takhin.remote.read.only");
}
