/** Pauses, resumes, stops and restarts connectors. The tasks follow asynchronously. */
import {
  activeTasks,
  type StoredConnector,
  type TargetState,
  withRestart,
  withTargetState,
  withTopicsReset,
} from "../../../connect/store/connector.ts";
import { requireOwner, requirePermission } from "./authorization.ts";
import { changeConnector, type ConnectContext, findConnector } from "./context.ts";
import { notFound } from "./errors.ts";
import {
  type ConnectorStatus,
  currentStatus,
  hasConnectorFailed,
  readStatuses,
  statusOf,
} from "./statuses.ts";

const OPERATIONS = { RUNNING: "resume", PAUSED: "pause", STOPPED: "stop" } as const;

export interface RestartRequest {
  readonly includeTasks: boolean;
  readonly onlyFailed: boolean;
}

const unknownConnector = (name: string) => notFound(`Unknown connector: ${name}`);

export async function setTargetState(
  context: ConnectContext,
  name: string,
  target: TargetState,
): Promise<void> {
  requirePermission(context, "AlterConfigs", name);
  const holdOffset = target === "RUNNING" ? await context.host.connect.holdOffset() : 0;
  await changeConnector(context, { operation: OPERATIONS[target], connector: name }, (current) => {
    if (current === undefined) throw notFound(`Unknown connector ${name}`);
    const isHeld = context.state.configs.startsOf(current).latest < holdOffset;
    if (isHeld || (target === "RUNNING" && current.targetState !== target)) {
      requireOwner(context, current);
    }
    const next = withTargetState(current, target);
    return isHeld ? withRestart(next, [...next.tasks.keys()]) : next;
  });
}

/**
 * Returns the status in which the restarted parts are RESTARTING (KIP-745). A connector has no process of
 * its own, so a request without `includeTasks` restarts the failed tasks.
 */
export async function restartConnector(
  context: ConnectContext,
  name: string,
  { includeTasks, onlyFailed }: RestartRequest,
): Promise<ConnectorStatus> {
  requirePermission(context, "AlterConfigs", name);
  const statuses = await readStatuses(context, [
    await findConnector(context, name, unknownConnector),
  ]);
  const hasFailed = (connector: StoredConnector, task: number) => {
    const status = currentStatus(connector, task, statuses);
    return status?.state === "FAILED" || status?.retryAtMs !== undefined;
  };
  const event = { operation: "restart", connector: name, includeTasks, onlyFailed };
  let wasFailed = false;
  const restarted = await changeConnector(context, event, (current) => {
    if (current === undefined) throw unknownConnector(name);
    requireOwner(context, current);
    if (onlyFailed && !includeTasks && !hasConnectorFailed(current, statuses)) return current;
    const tasks = [...activeTasks(current).keys()]
      .filter((task) => (includeTasks && !onlyFailed) || hasFailed(current, task));
    wasFailed = hasConnectorFailed(current, statuses);
    return withRestart(current, tasks);
  });
  const status = statusOf(context, restarted, statuses);
  if (onlyFailed && !wasFailed) return status;
  return { ...status, connector: { ...status.connector, state: "RESTARTING" } };
}

export async function restartTask(
  context: ConnectContext,
  name: string,
  task: number,
): Promise<void> {
  requirePermission(context, "AlterConfigs", name);
  await changeConnector(
    context,
    { operation: "restart task", connector: name, task },
    (current) => {
      if (current === undefined) throw unknownConnector(name);
      if (activeTasks(current)[task] === undefined) throw notFound(`Unknown task: ${name}-${task}`);
      requireOwner(context, current);
      return withRestart(current, [task]);
    },
  );
}

/** Does nothing if the connector does not exist, as in Kafka. */
export async function resetActiveTopics(context: ConnectContext, name: string): Promise<void> {
  requirePermission(context, "AlterConfigs", name);
  const event = { operation: "reset topics", connector: name };
  await changeConnector(context, event, (current) => current ? withTopicsReset(current) : null);
}
