/** The location of a node's object store for tiered storage, derived from its configuration. */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { StoreLocation } from "../lib/object_store/object_store.ts";
import {
  AZURE_ACCOUNT_VARIABLE,
  azureAccountOf,
  azureEndpointOf,
  azureEndpointProblem,
  storeKindOf,
} from "../lib/object_store/store_url.ts";
import type { BrokerConfig } from "./broker_config.ts";
import { membershipOf } from "./membership.ts";
import { ConfigError } from "./parse.ts";

/** The name of the default store, which is next to the first data directory. */
const DEFAULT_DIRECTORY = "remote";

const ENDPOINT_KEY = "takhin.remote.endpoint";
const STORAGE_CLASS_KEY = "takhin.remote.storage.class";

/** The storage classes whose objects cannot be read without a restore request, except on Google Cloud. */
const ARCHIVE_CLASSES: readonly string[] = ["GLACIER", "DEEP_ARCHIVE", "ARCHIVE"];

const S3_ENCRYPTION_KEYS = ["takhin.remote.sse.algorithm", "takhin.remote.sse.kms.key.id"] as const;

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
  const usesMetadataService = config.text("takhin.remote.credentials") === "metadata-service";
  return {
    url,
    endpoint: config.text(ENDPOINT_KEY) ?? defaultEndpoint(url),
    region: config.text("takhin.remote.region"),
    ...addressingStyle !== null && { addressingStyle },
    ...sseAlgorithm !== null && { sseAlgorithm },
    ...kmsKeyId !== null && { kmsKeyId },
    ...usesMetadataService && { usesMetadataService },
  };
}

/** Container names repeat across accounts, so only the endpoint distinguishes a store from its copy. */
function defaultEndpoint(url: string): string | null {
  return storeKindOf(url) === "az" ? azureEndpointOf(Deno.env.get(AZURE_ACCOUNT_VARIABLE)) : null;
}

/**
 * Returns the name by which all nodes know the store, whichever endpoint they use. It includes an
 * Azure account, because container names repeat across accounts.
 */
export function storeNameOf({ url, endpoint }: StoreLocation): string {
  const name = url.replace(/\/+$/, "");
  const account = storeKindOf(url) === "az" && endpoint !== null ? azureAccountOf(endpoint) : null;
  return account === null ? name : `${name} ${account}`;
}

function defaultUrl(config: BrokerConfig): string | null {
  if (membershipOf(config, config.number("node.id")).isMultiNode) return null;
  return pathToFileURL(resolve(config.logDirs[0], "..", DEFAULT_DIRECTORY)).href;
}

/** Throws `ConfigError` for a setting that this kind of store cannot honor. */
export function requireStoreSettings(config: BrokerConfig): void {
  const kind = storeKindOf(config.text("takhin.remote.url"));
  const storageClass = config.text(STORAGE_CLASS_KEY) ?? "";
  if (kind !== "gs" && ARCHIVE_CLASSES.includes(storageClass.toUpperCase())) {
    throw new ConfigError(
      STORAGE_CLASS_KEY,
      `${STORAGE_CLASS_KEY}: objects in the class ${storageClass} cannot be read without a restore ` +
        "request; use a class with immediate access, such as GLACIER_IR on S3 or Cold on Azure",
    );
  }
  const endpoint = config.text(ENDPOINT_KEY);
  const problem = kind === "az" && endpoint !== null ? azureEndpointProblem(endpoint) : null;
  if (problem !== null) throw new ConfigError(ENDPOINT_KEY, `${ENDPOINT_KEY}: ${problem}`);
  const encryptionKey = S3_ENCRYPTION_KEYS.find((key) => config.text(key) !== null);
  if (encryptionKey !== undefined && (kind === "gs" || kind === "az")) {
    throw new ConfigError(
      encryptionKey,
      `${encryptionKey} applies only to S3; remove it, and set the default encryption key of the ` +
        "bucket or storage account instead",
    );
  }
}

/** Returns `takhin.remote.endpoint`, unless it belongs to another service than S3. */
export function s3EndpointOf(config: BrokerConfig): string | null {
  const kind = storeKindOf(config.text("takhin.remote.url"));
  return kind === "gs" || kind === "az" ? null : config.text(ENDPOINT_KEY);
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
