/** Lists plugins, describes their keys and validates configs. */
import { providerReferences } from "../../../config/provider_references.ts";
import type { RawConfig } from "../../../connect/config/config_def.ts";
import type { KeyInfo, ValidationReport } from "../../../connect/validation/key_info.ts";
import type { PluginInfo } from "../../../connect/validation/plugin_jobs.ts";
import type { ValidationResult } from "../../../connect/validation/validate.ts";
import { truncate } from "../../../lib/logging/log_limits.ts";
import { appliesToTopic, masksForRole } from "../../../config/mask_fields.ts";
import { withCopies } from "../../../config/topic/mask_sources.ts";
import { isMaskExempt } from "../../../connect/config/mask_exemption.ts";
import { requirePermission } from "./authorization.ts";
import { findClaimConflict } from "./claims.ts";
import { AUDIT_REQUEST, type ConnectContext, runJob } from "./context.ts";
import { badRequest, notFound } from "./errors.ts";
import { requireConfigSize } from "./limits.ts";

/** A config as a request has it. Validation rejects null values. */
export type RequestedConfig = ReadonlyMap<string, string | null>;

const CLASS_KEY = "connector.class";

/** The providers that the node resolves. Other text in braces may be part of a password. */
const SECRET_PROVIDER = /^(?:file|dir|directory|env)$/;
const AUDITED_VARIABLES_MAX = 100;
const AUDITED_NAME_BYTES_MAX = 256;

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

/** A validation can send a secret to a server even if the config is rejected or never stored. */
function auditVariables(
  { host, caller }: ConnectContext,
  name: string,
  config: RequestedConfig,
): void {
  const references = config.values().flatMap((value) => providerReferences(value ?? ""))
    .filter(({ provider }) => SECRET_PROVIDER.test(provider)).map(({ text }) => text);
  const shorten = (text: string): string => truncate(text, AUDITED_NAME_BYTES_MAX);
  const variables = [...new Set(references)].slice(0, AUDITED_VARIABLES_MAX).map(shorten);
  if (variables.length === 0) return;
  const event = { operation: "validate", connector: shorten(name), variables };
  host.auditOf(caller).changed(AUDIT_REQUEST, event);
}

/** The caller must be authorized, because validation resolves secrets and opens connections. */
export async function runValidation(
  context: ConnectContext,
  config: RequestedConfig,
): Promise<ValidationResult> {
  requireConfigSize(config);
  if (typeof config.get(CLASS_KEY) !== "string") {
    throw badRequest(`Connector config contains no connector type. Set ${CLASS_KEY}.`);
  }
  const name = config.get("name") ?? "";
  auditVariables(context, name, config);
  const result = await runJob(context, {
    kind: "validate",
    config: [...config],
    maskedTopics: maskedTopics(context, name),
  });
  const claimIds = result.connector?.claimIds;
  if (claimIds === undefined) return result;
  const claimant = { name, config: Object.fromEntries(config) as RawConfig, claimIds };
  const taken = findClaimConflict(context, await context.state.connectors(), claimant);
  if (taken === null) return result;
  const configs = result.report.configs.map(({ definition, value }) => (
    { definition, value: value.name === taken.key ? { ...value, errors: [taken.message] } : value }
  ));
  return { report: { ...result.report, error_count: 1, configs }, connector: null };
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

/**
 * Lists the topics that a sink must not read because of field masking. Returns the existing topics,
 * which `topics.regex` may match, and the names and prefixes of the rules.
 */
function maskedTopics({ host, caller }: ConnectContext, connector: string): string[] {
  const masks = withCopies(masksForRole(host.config, caller.role), () => host.maskSources);
  if (masks.length === 0 || isMaskExempt(host.config, connector)) return [];
  const existing = host.topics.keys()
    .filter((topic) => masks.some((mask) => appliesToTopic(mask, topic)))
    .filter(host.describeFilter(caller, "TOPIC"));
  return [...existing, ...masks.map(({ topic }) => topic ?? "*")];
}
