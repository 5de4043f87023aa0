/**
 * Requests snapshots of a source's tables. A request is stored with the connector, and the task commits its
 * result with the snapshot's last records.
 */
import type { SnapshotRequest } from "../../../connect/plugins/plugin.ts";
import {
  activeTasks,
  type StoredConnector,
  withRestart,
} from "../../../connect/store/connector.ts";
import { requireOwner, requirePermission, visibleError } from "./authorization.ts";
import { changeConnector, type ConnectContext, findConnector, runJob } from "./context.ts";
import { badRequest, conflict } from "./errors.ts";

/** The limits of a connector's stored requests. The oldest finished ones are dropped first. */
const REQUESTS_MAX = 100;
const CHARACTERS_MAX = 64 * 1024;

export interface SnapshotInfo extends SnapshotRequest {
  readonly state: "PENDING" | "COMPLETED" | "FAILED";
  readonly error?: string;
}

async function describeSnapshots(
  context: ConnectContext,
  { name, snapshots = [] }: StoredConnector,
): Promise<SnapshotInfo[]> {
  if (snapshots.length === 0) return [];
  const { results } = (await context.state.sourceOffsets()).ledger(name);
  return snapshots.map((request) => {
    const result = results.find(({ id }) => id === request.id);
    if (result?.error === undefined) return { ...request, state: result ? "COMPLETED" : "PENDING" };
    return { ...request, state: "FAILED", error: visibleError(context, name, result.error) };
  });
}

/** Returns the requests, oldest first. */
export async function listSnapshots(
  context: ConnectContext,
  name: string,
): Promise<SnapshotInfo[]> {
  requirePermission(context, "Describe", name);
  return await describeSnapshots(context, await findConnector(context, name));
}

function exceedsLimits(requests: readonly SnapshotRequest[]): boolean {
  return requests.length > REQUESTS_MAX || JSON.stringify(requests).length > CHARACTERS_MAX;
}

/** A paused or stopped connector takes the snapshot when it is resumed. */
export async function requestSnapshot(
  context: ConnectContext,
  name: string,
  requested: readonly string[],
): Promise<SnapshotInfo> {
  requirePermission(context, "AlterConfigs", name);
  const connector = await findConnector(context, name);
  requireOwner(context, connector);
  const tables = [...new Set(requested)];
  const request = { id: crypto.randomUUID(), tables };
  if (exceedsLimits([request])) {
    throw badRequest(`The table names exceed ${CHARACTERS_MAX} characters. Request fewer tables.`);
  }
  await runJob(context, {
    kind: "checkSnapshot",
    config: Object.entries(connector.config),
    tables,
  });
  const known = await describeSnapshots(context, connector);
  const finished = new Set(known.filter(({ state }) => state !== "PENDING").map(({ id }) => id));
  await changeConnector(context, { operation: "snapshot", connector: name, tables }, (current) => {
    if (current?.id !== connector.id) throw conflict(`Connector ${name} was deleted.`);
    requireOwner(context, current);
    const snapshots = [...current.snapshots ?? [], request];
    while (exceedsLimits(snapshots)) {
      const oldest = snapshots.findIndex(({ id }) => finished.has(id));
      if (oldest < 0) {
        throw conflict(`Connector ${name} has too many pending snapshots. Wait for them.`);
      }
      snapshots.splice(oldest, 1);
    }
    return withRestart({ ...current, snapshots }, [...activeTasks(current).keys()]);
  });
  return { ...request, state: "PENDING" };
}
