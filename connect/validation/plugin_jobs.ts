/** The operations of the REST API that need plugin code. Each runs in a short-lived worker process. */
import { parseExactJson } from "../../lib/text/exact_json.ts";
import { DataError, FatalError } from "../data/errors.ts";
import type { SourceOffset } from "../data/record.ts";
import { BUILT_IN_PLUGINS, type Catalog, PluginNotFoundError } from "../plugins/catalog.ts";
import type { JobEnvironment } from "../plugins/job_environment.ts";
import { openCatalog } from "../plugins/open_catalog.ts";
import { fromExactJson } from "../store/offset_records.ts";
import { connectorKeys } from "../tasks/config/connector_config.ts";
import { describeKeys, type KeyInfo, type ValidationReport } from "./key_info.ts";
import {
  type ConfigEntries,
  describeConnector,
  validateConfig,
  type ValidationResult,
} from "./validate.ts";

const PLUGIN_TYPES = [
  "sink",
  "source",
  "transformation",
  "predicate",
  "converter",
  "header_converter",
] as const;

export interface PluginInfo {
  readonly class: string;
  readonly type: typeof PLUGIN_TYPES[number];
  readonly version: string;
}

export type PluginJob =
  | { readonly kind: "listPlugins" }
  | { readonly kind: "describeKeys"; readonly plugin: string }
  | { readonly kind: "describeConnector"; readonly plugin: string }
  | {
    readonly kind: "validate";
    readonly config: ConfigEntries;
    /** The topics that a sink must not read. A trailing `*` matches a prefix. */
    readonly maskedTopics?: readonly string[];
  }
  | {
    readonly kind: "checkSnapshot";
    readonly config: readonly (readonly [name: string, value: string])[];
    readonly tables: readonly string[];
  }
  | {
    readonly kind: "checkOffsets";
    readonly config: readonly (readonly [name: string, value: string])[];
    /** `SourceOffset[]` as JSON. */
    readonly offsets: string;
  };

export interface JobResults {
  readonly listPlugins: readonly PluginInfo[];
  /** Null if the plugin is unknown. */
  readonly describeKeys: readonly KeyInfo[] | null;
  readonly describeConnector: ValidationReport;
  readonly validate: ValidationResult;
  /** Whether the connector checks offsets. */
  readonly checkOffsets: boolean;
  readonly checkSnapshot: void;
}

/** A `message` means that the request is invalid. */
export type JobOutcome<T> = { readonly result: T } | { readonly message: string };

const isBuiltIn = (name: string) => BUILT_IN_PLUGINS.some(({ className }) => className === name);

async function listPlugins(catalog: Catalog, { context }: JobEnvironment): Promise<PluginInfo[]> {
  for (const [plugin, reason] of catalog.unavailable) {
    if (!isBuiltIn(plugin)) context.logger.warn("skipping Connect plugin", { plugin, reason });
  }
  const plugins: PluginInfo[] = [];
  for (const entry of catalog.entries) {
    const plugin = entry.type === "converter" ? await entry.load() : null;
    for (const type of plugin?.type === "converter" ? plugin.roles : [entry.type]) {
      plugins.push({ class: entry.className, type, version: entry.version });
    }
  }
  return plugins.sort((a, b) => PLUGIN_TYPES.indexOf(a.type) - PLUGIN_TYPES.indexOf(b.type));
}

async function describePlugin(catalog: Catalog, name: string): Promise<KeyInfo[] | null> {
  const plugin = await catalog.findAny(name)?.load();
  if (plugin === undefined) return null;
  const { type, config } = plugin;
  if (type !== "source" && type !== "sink") return describeKeys(config);
  const common = Object.entries(connectorKeys(type, {}))
    .filter(([name]) => !Object.hasOwn(config, name));
  return describeKeys({ ...config, ...Object.fromEntries(common) });
}

async function checkOffsets(
  job: Extract<PluginJob, { kind: "checkOffsets" }>,
  catalog: Catalog,
  environment: JobEnvironment,
): Promise<boolean> {
  const config = Object.fromEntries(job.config);
  const plugin = await catalog.require("connector", config["connector.class"].trim()).load();
  if (plugin.type !== "source" || plugin.checkOffsets === undefined) return false;
  const offsets = fromExactJson(parseExactJson(job.offsets)) as unknown as SourceOffset[];
  plugin.checkOffsets(await environment.resolve(config), offsets);
  return true;
}

async function checkSnapshot(
  job: Extract<PluginJob, { kind: "checkSnapshot" }>,
  catalog: Catalog,
  environment: JobEnvironment,
): Promise<void> {
  const config = Object.fromEntries(job.config);
  const plugin = await catalog.require("connector", config["connector.class"].trim()).load();
  if (plugin.type !== "source" || plugin.checkSnapshot === undefined) {
    throw new DataError(`Connector ${config.name} cannot take snapshots. Use a PostgreSQL source.`);
  }
  plugin.checkSnapshot(await environment.resolve(config), job.tables);
}

function run(job: PluginJob, catalog: Catalog, environment: JobEnvironment): Promise<unknown> {
  switch (job.kind) {
    case "listPlugins":
      return listPlugins(catalog, environment);
    case "describeKeys":
      return describePlugin(catalog, job.plugin);
    case "describeConnector":
      return describeConnector(job.plugin, catalog);
    case "validate":
      return validateConfig(job.config, catalog, environment, job.maskedTopics);
    case "checkSnapshot":
      return checkSnapshot(job, catalog, environment);
    case "checkOffsets":
      return checkOffsets(job, catalog, environment);
  }
}

/** `job` is a `PluginJob`. */
export async function runPluginJob(
  job: unknown,
  environment: JobEnvironment,
): Promise<JobOutcome<unknown>> {
  const catalog = await openCatalog({ ...environment.context, ...environment });
  try {
    return { result: await run(job as PluginJob, catalog, environment) };
  } catch (error) {
    const isInvalid = error instanceof PluginNotFoundError || error instanceof DataError ||
      error instanceof FatalError;
    if (!isInvalid) throw error;
    return { message: error.message };
  }
}
