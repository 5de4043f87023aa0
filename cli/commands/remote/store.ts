/** Opens the object store for the `remote` commands, which need no running cluster. */
import { BrokerConfig, checkBrokerConfigs } from "../../../config/broker_config.ts";
import { remoteStoreOf, requireStoreSettings } from "../../../config/remote_store.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { StoreError, type StoreLocation } from "../../../lib/object_store/object_store.ts";
import { openStore } from "../../../lib/object_store/open_store.ts";
import { retryingStore } from "../../../lib/object_store/retrying_store.ts";
import { systemRandom } from "../../../lib/random.ts";
import { ArgumentError, type Arguments, type Options } from "../../../lib/text/args.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { DirectIo } from "../../../storage/remote/direct_io.ts";
import { InputError } from "../../command.ts";
import { configFrom } from "../../config/load.ts";
import { CONFIG_OPTIONS } from "../../config/options.ts";

export const STORE_OPTIONS = {
  url: {
    value: "URL",
    summary: "Object store: s3://, gs://, az:// or file:// URL (default: takhin.remote.url)",
  },
  endpoint: {
    value: "URL",
    summary: "Server of the store, or Azure account URL (default: takhin.remote.endpoint)",
  },
  region: { value: "NAME", summary: "S3 region (default: takhin.remote.region)" },
  data: { value: "DIR", letter: "d", summary: "Data directory (default: log.dirs, or ./data)" },
  ...CONFIG_OPTIONS,
} as const satisfies Options;

export const STORE_NOTE =
  "It finds the object store and its credentials the same way as `takhin start`, and needs no\n" +
  "running cluster.";

export const SYSTEM = { files: systemFiles, clock: systemClock, random: systemRandom } as const;

const KEYS_BY_OPTION = {
  url: "takhin.remote.url",
  endpoint: "takhin.remote.endpoint",
  region: "takhin.remote.region",
  data: "log.dirs",
} as const;

/** Returns the node's config with tiered storage enabled. Throws `ConfigError` or `ArgumentError`. */
export function storeConfig(args: Arguments): BrokerConfig {
  const values = configFrom(args);
  for (const [option, key] of Object.entries(KEYS_BY_OPTION)) {
    const value = args.text(option);
    if (value !== undefined) values[key] = value;
  }
  values["remote.log.storage.system.enable"] = "true";
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(values)));
  requireStoreSettings(config);
  return config;
}

/** Unlike the timers of `systemClock`, this one keeps the process running. */
function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Sends no request. Throws `StoreError` if the location is invalid. */
export async function openIo(location: StoreLocation): Promise<DirectIo> {
  return new DirectIo({ ...SYSTEM, store: retryingStore(await openStore(location), sleep) });
}

/** Reports a failure of the store on one line, with its URL. */
export async function withStore<T>(
  config: BrokerConfig,
  use: (io: DirectIo, location: StoreLocation) => Promise<T>,
): Promise<T> {
  const location = remoteStoreOf(config);
  if (location === null) throw new ArgumentError("specify the object store with --url");
  try {
    const io = await openIo(location);
    return await use(io, location).finally(() => io.close());
  } catch (error) {
    throw error instanceof StoreError ? new InputError(`${location.url}: ${error.message}`) : error;
  }
}

const AGE_UNITS = [["day", 86_400], ["hour", 3600], ["minute", 60], ["second", 1]] as const;

/** Formats a past time, such as `2026-01-31T12:00:00Z (5 minutes ago)`. */
export function timeWithAge(timeMs: number): string {
  const seconds = Math.max(0, (systemClock.now() - timeMs) / 1000);
  const [unit, size] = AGE_UNITS.find(([, size]) => seconds >= size) ?? AGE_UNITS[3];
  return `${timeText(timeMs)} (${pluralize(Math.floor(seconds / size), unit)} ago)`;
}

export function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+Z$/, "Z");
}
