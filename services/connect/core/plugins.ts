/** Lists plugins, describes their keys and validates configs. */
import type { KeyInfo, ValidationReport } from "../../../connect/validation/key_info.ts";
import type { PluginInfo } from "../../../connect/validation/plugin_jobs.ts";
import type { ValidationResult } from "../../../connect/validation/validate.ts";
import { requirePermission } from "./authorization.ts";
import { type ConnectContext, runJob } from "./context.ts";
import { badRequest, notFound } from "./errors.ts";

/** A config as a request has it. Validation rejects null values. */
export type RequestedConfig = ReadonlyMap<string, string | null>;

const CLASS_KEY = "connector.class";

export async function listPlugins(
  context: ConnectContext,
  connectorsOnly: boolean,
): Promise<PluginInfo[]> {
  const plugins = await runJob(context, { kind: "listPlugins" });
  return plugins.filter(({ type }) => !connectorsOnly || type === "source" || type === "sink");
}

export async function pluginKeys(
  context: ConnectContext,
  plugin: string,
): Promise<readonly KeyInfo[]> {
  const keys = await runJob(context, { kind: "describeKeys", plugin });
  if (keys === null) throw notFound(`Unknown plugin ${plugin}.`);
  return keys;
}

/** The caller must be authorized, because validation resolves secrets and opens connections. */
export function runValidation(
  context: ConnectContext,
  config: RequestedConfig,
): Promise<ValidationResult> {
  if (typeof config.get(CLASS_KEY) !== "string") {
    throw badRequest(`Connector config contains no connector type. Set ${CLASS_KEY}.`);
  }
  return runJob(context, { kind: "validate", config: [...config] });
}

const withoutSuffix = (className: string) => className.replace(/(?<=.)Connector$/s, "");

/** `plugin` must match the config's `connector.class`. */
export async function validateConnector(
  context: ConnectContext,
  plugin: string,
  config: RequestedConfig,
): Promise<ValidationReport> {
  requirePermission(context, "AlterConfigs", config.get("name") ?? "");
  const className = config.get(CLASS_KEY);
  if (typeof className === "string" && !withoutSuffix(className).endsWith(withoutSuffix(plugin))) {
    throw badRequest(`Included connector type ${className} does not match request type ${plugin}`);
  }
  return (await runValidation(context, config)).report;
}
