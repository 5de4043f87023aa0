/** Changes connectors through Connect's operations, and reports the consequences as warnings. */
import { parseExactJson } from "../../../../lib/text/exact_json.ts";
import { requirePermission } from "../../../connect/core/authorization.ts";
import {
  createConnector,
  deleteConnector,
  patchConfig,
  type WriteResult,
} from "../../../connect/core/configs.ts";
import type { ConnectContext } from "../../../connect/core/context.ts";
import { restartConnector, restartTask, setTargetState } from "../../../connect/core/lifecycle.ts";
import { modifyOffsets } from "../../../connect/core/offsets.ts";
import { requestSnapshot } from "../../../connect/core/snapshots.ts";
import { parseOffsetsBody } from "../../../connect/http/bodies.ts";
import type { Notice } from "../../api/common.ts";
import type { ConnectorChanged, ConnectorOffset, TargetState } from "../../api/connectors.ts";
import { ConsoleError } from "../../http/console_error.ts";
import { replicationSlotOf } from "../../../../connect/store/replication_slot.ts";

function changed({ isDryRun = false }: ConnectContext, warnings: Notice[] = []): ConnectorChanged {
  return { dryRun: isDryRun, warnings };
}

function configWarnings({ warnings }: WriteResult): Notice[] {
  return warnings.map((message) => ({ code: "configWarning", message, remedy: null, values: {} }));
}

export async function create(
  context: ConnectContext,
  name: string,
  config: Readonly<Record<string, string>>,
  initialState?: TargetState,
): Promise<ConnectorChanged> {
  const requested = new Map(Object.entries(config));
  const result = await createConnector(context, name.trim(), requested, initialState);
  return changed(context, configWarnings(result));
}

export async function patch(
  context: ConnectContext,
  name: string,
  config: Readonly<Record<string, string | null>>,
): Promise<ConnectorChanged> {
  const result = await patchConfig(context, name, new Map(Object.entries(config)));
  return changed(context, configWarnings(result));
}

export async function setState(
  context: ConnectContext,
  name: string,
  state: TargetState,
): Promise<ConnectorChanged> {
  await setTargetState(context, name, state);
  return changed(context);
}

export async function restart(
  context: ConnectContext,
  name: string,
  task?: number,
): Promise<ConnectorChanged> {
  if (task !== undefined) await restartTask(context, name, task);
  else await restartConnector(context, name, { includeTasks: true, onlyFailed: false });
  return changed(context);
}

export async function snapshot(
  context: ConnectContext,
  name: string,
  tables: readonly string[],
): Promise<ConnectorChanged> {
  await requestSnapshot(context, name, tables);
  return changed(context);
}

function slotRemains(slot: string): Notice {
  return {
    code: "replicationSlotRemains",
    message: `The replication slot ${slot} remains in PostgreSQL. It retains WAL until you drop ` +
      "it, which can fill the database's disk.",
    remedy: "Unless another connector will use it, drop it after the connector is deleted: " +
      `SELECT pg_drop_replication_slot('${slot}');`,
    values: { slot },
  };
}

export async function remove(context: ConnectContext, name: string): Promise<ConnectorChanged> {
  requirePermission(context, "AlterConfigs", name);
  // A connector whose config is unreadable is not found here, but can be deleted.
  const connector = (await context.state.connectors()).get(name);
  const slot = connector === undefined ? null : replicationSlotOf(connector);
  await deleteConnector(context, name);
  return changed(context, slot === null ? [] : [slotRemains(slot)]);
}

function parseField(text: string, index: number, field: keyof ConnectorOffset): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const message = `The ${field} is not valid JSON: ${error.message}.`;
    throw new ConsoleError(400, "INVALID_REQUEST", message, `offsets.${index}.${field}`);
  }
}

/** Null resets all offsets. */
export async function setOffsets(
  context: ConnectContext,
  name: string,
  entries: readonly ConnectorOffset[] | null,
): Promise<ConnectorChanged> {
  const offsets = entries?.map(({ partition, offset }, index) => ({
    partition: parseField(partition, index, "partition"),
    offset: parseField(offset, index, "offset"),
  }));
  await modifyOffsets(context, name, offsets ? parseOffsetsBody({ offsets }) : null);
  return changed(context);
}
