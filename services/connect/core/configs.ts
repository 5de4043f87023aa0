/** Creates, reads, updates and deletes connectors. */
import type { RawConfig } from "../../../connect/config/config_def.ts";
import {
  activeTasks,
  type ConnectorSpec,
  type StoredConnector,
  type TargetState,
  withConfig,
} from "../../../connect/store/connector.ts";
import type { ValidationReport } from "../../../connect/validation/key_info.ts";
import { hasPermission, isOwner, requirePermission } from "./authorization.ts";
import { findClaimConflict } from "./claims.ts";
import { changeConnector, type ConnectContext, findConnector } from "./context.ts";
import { badRequest, conflict, type ConnectError, connectorNotFound } from "./errors.ts";
import { requireConnectorCapacity } from "./limits.ts";
import { type RequestedConfig, runValidation } from "./plugins.ts";
import { requireNoHiddenValue, visibleConfig } from "./visible_config.ts";

const NAME_LENGTH_MAX = 249;
/** Each attempt that loses to a write of another node validates again. */
const PATCH_ATTEMPTS_MAX = 20;

export interface ConnectorInfo {
  readonly name: string;
  readonly config: RawConfig;
  readonly tasks: readonly { readonly connector: string; readonly task: number }[];
  readonly type: "source" | "sink";
}

export interface WriteResult {
  readonly info: ConnectorInfo;
  readonly isCreated: boolean;
  /** The warnings of the validation. */
  readonly warnings: readonly string[];
}

export function infoOf(context: ConnectContext, connector: StoredConnector): ConnectorInfo {
  const { name, type } = connector;
  const tasks = activeTasks(connector).map((_, task) => ({ connector: name, task }));
  return { name, config: visibleConfig(context, connector), tasks, type };
}

/** Returns the connectors that the caller may describe, sorted by name. */
export async function listConnectors(context: ConnectContext): Promise<StoredConnector[]> {
  return [...(await context.state.connectors()).values()]
    .filter(({ name }) => hasPermission(context, "Describe", name))
    .sort((a, b) => a.name < b.name ? -1 : 1);
}

/** Returns the names that `listConnectors` has omitted because their configs are unreadable. */
export function unreadableConnectors(context: ConnectContext): string[] {
  return [...context.state.configs.unreadable.keys()]
    .filter((name) => hasPermission(context, "Describe", name));
}

export async function connectorInfo(context: ConnectContext, name: string): Promise<ConnectorInfo> {
  requirePermission(context, "DescribeConfigs", name);
  return infoOf(context, await findConnector(context, name));
}

/** Checks what validation does not: that the name can be stored, and used in a URL. */
function requireUsableName(name: string): void {
  if (name.length > NAME_LENGTH_MAX) {
    throw badRequest(
      `The connector name has ${name.length} characters, but the maximum is ${NAME_LENGTH_MAX}`,
    );
  }
  if (name === "." || name === ".." || !name.isWellFormed()) {
    throw badRequest(`The connector name ${JSON.stringify(name)} cannot be used in a URL`);
  }
}

function withName(name: string, config: RequestedConfig): RequestedConfig {
  const included = config.get("name") ?? name;
  if (included === name) return new Map(config).set("name", name);
  throw badRequest(
    `Connector name configuration (${included}) doesn't match connector name in the URL (${name})`,
  );
}

function invalidConfig({ error_count, configs }: ValidationReport): ConnectError {
  return badRequest([
    `Connector configuration is invalid and contains the following ${error_count} error(s):`,
    ...configs.flatMap(({ value }) => value.errors),
    "You can also find the above list of errors at the endpoint " +
    "`/connector-plugins/{connectorType}/config/validate`",
  ].join("\n"));
}

function isSameConfig(a: RawConfig, b: RawConfig): boolean {
  const entries = Object.entries(a);
  return entries.length === Object.keys(b).length &&
    entries.every(([key, value]) => b[key] === value);
}

interface ConfigWrite {
  readonly operation: string;
  readonly name: string;
  readonly config: RequestedConfig;
  readonly initialState?: TargetState;
  /** Throws if the write must not replace the connector's latest state. */
  readonly precondition?: (current: StoredConnector | undefined) => void;
}

async function validateWrite(
  context: ConnectContext,
  { name, config: requested }: ConfigWrite,
): Promise<{ spec: ConnectorSpec; warnings: string[] }> {
  requireUsableName(name);
  const named = withName(name, requested);
  const config = Object.fromEntries(named) as RawConfig;
  requireNoHiddenValue(config);
  const { report, connector } = await runValidation(context, named);
  if (connector === null) throw invalidConfig(report);
  const { principal, host } = context.caller;
  const credential = await context.host.connect.credentialOf(context.caller);
  const owner = { principal: { type: principal.type, name: principal.name }, host, credential };
  const warnings = report.configs.flatMap(({ value }) => value.warnings ?? []);
  return { spec: { ...connector, name, config, owner }, warnings };
}

/** The caller becomes the connector's owner. */
async function writeConfig(context: ConnectContext, write: ConfigWrite): Promise<WriteResult> {
  const { operation, name, initialState = "RUNNING", precondition } = write;
  const { spec, warnings } = await validateWrite(context, write);
  if (!context.isDryRun) await context.host.connect.createTopics();
  const event = { operation, connector: name, class: spec.config["connector.class"] };
  let isCreated = false;
  const stored = await changeConnector(context, event, (current, all) => {
    requirePermission(context, "AlterConfigs", name);
    precondition?.(current);
    isCreated = current === undefined;
    requireConnectorCapacity(all, spec);
    const taken = findClaimConflict(context, all, spec);
    if (taken !== null) throw badRequest(`Connector configuration is invalid: ${taken.message}`);
    // Tools that reconcile configs repeat their writes, which must not restart the tasks.
    const isUnchanged = current !== undefined && isOwner(context, current) &&
      JSON.stringify(current.owner.credential) === JSON.stringify(spec.owner.credential) &&
      isSameConfig(current.config, spec.config) && current.tasks.length === spec.taskCount;
    if (isUnchanged) return current;
    return withConfig(all, spec, { id: crypto.randomUUID(), targetState: initialState });
  });
  for (const warning of context.isDryRun ? [] : warnings) {
    context.host.logger.warn("connector config has a warning", { connector: name, warning });
  }
  return { info: infoOf(context, stored), isCreated, warnings };
}

export function createConnector(
  context: ConnectContext,
  name: string,
  config: RequestedConfig,
  initialState?: TargetState,
): Promise<WriteResult> {
  requirePermission(context, "AlterConfigs", name);
  const precondition = (current: StoredConnector | undefined) => {
    if (current !== undefined) throw conflict(`Connector ${name} already exists`);
  };
  return writeConfig(context, { operation: "create", name, config, initialState, precondition });
}

/** Creates the connector or replaces its config. */
export function putConfig(
  context: ConnectContext,
  name: string,
  config: RequestedConfig,
): Promise<WriteResult> {
  requirePermission(context, "AlterConfigs", name);
  const write = { operation: "put config", name, config };
  return context.state.exclusively(name, () => writeConfig(context, write));
}

/** A null value removes its key. */
export function patchConfig(
  context: ConnectContext,
  name: string,
  patch: RequestedConfig,
): Promise<WriteResult> {
  requirePermission(context, "AlterConfigs", name);
  const changed = conflict(`The config of connector ${name} is being changed concurrently. Retry.`);
  return context.state.exclusively(name, async () => {
    for (let attempt = 1;; attempt++) {
      const base = (await findConnector(context, name)).config;
      const merged = new Map([...Object.entries(base), ...patch]);
      const config = new Map([...merged].filter(([, value]) => value !== null));
      const precondition = (current: StoredConnector | undefined) => {
        if (current === undefined || !isSameConfig(current.config, base)) throw changed;
      };
      try {
        return await writeConfig(context, {
          operation: "patch config",
          name,
          config,
          precondition,
        });
      } catch (error) {
        if (error !== changed || attempt === PATCH_ATTEMPTS_MAX) throw error;
      }
    }
  });
}

/** The connector's offsets are retained. */
export async function deleteConnector(context: ConnectContext, name: string): Promise<void> {
  requirePermission(context, "AlterConfigs", name);
  let sourceTaskIds = 0;
  await changeConnector(context, { operation: "delete", connector: name }, (current) => {
    const exists = current !== undefined || context.state.configs.unreadable.has(name);
    if (!exists) throw connectorNotFound(name);
    sourceTaskIds = current?.type === "source" ? current.taskIdsUsed : 0;
    return null;
  });
  if (sourceTaskIds === 0 || context.isDryRun) return;
  const { connect, logger } = context.host;
  // A new connector with this name may have fewer tasks, and would then not fence all of the old ones.
  await connect.fenceTasks(name, sourceTaskIds).catch((error) => {
    const fields = { connector: name, error: String(error) };
    logger.warn("failed to fence the tasks of a deleted connector", fields);
  });
}
