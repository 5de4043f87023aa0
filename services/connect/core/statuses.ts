/** Derives the states of connectors and tasks from their configs and the status topic. */
import { CONNECT_STATUS_PARTITIONS } from "../../../config/internal_topics.ts";
import { activeTasks, type StoredConnector } from "../../../connect/store/connector.ts";
import type { TaskState, TaskStatus } from "../../../connect/store/status_records.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { requirePermission } from "./authorization.ts";
import type { Statuses } from "./connect_state.ts";
import { type ConnectContext, findConnector } from "./context.ts";
import { notFound } from "./errors.ts";

export interface StateInfo {
  readonly state: TaskState | "STOPPED";
  /** Empty if no broker is available for the task. */
  readonly worker_id: string;
  readonly version: string;
  readonly trace?: string;
}

export interface TaskStateInfo extends StateInfo {
  readonly id: number;
}

export interface ConnectorStatus {
  readonly name: string;
  readonly connector: StateInfo;
  readonly tasks: readonly TaskStateInfo[];
  readonly type: "source" | "sink";
}

export function readStatuses(
  { state }: ConnectContext,
  connectors: readonly StoredConnector[],
): Promise<Statuses> {
  return state.statuses(connectors.flatMap(({ tasks }) => tasks.map(({ partition }) => partition)));
}

/** Returns null unless the status describes the task's current generation on its current broker. */
export function currentStatus(
  connector: StoredConnector,
  task: number,
  all: Statuses,
): TaskStatus | null {
  const partition = all.get(connector.tasks[task].partition);
  const status = partition?.statuses.taskStatus(connector, task) ?? null;
  return status?.nodeId === partition?.leaderId ? status : null;
}

function describeTask(connector: StoredConnector, id: number, all: Statuses): TaskStateInfo {
  const version = connector.pluginVersion;
  const status = currentStatus(connector, id, all);
  if (status !== null) {
    const { state, workerId, trace } = status;
    return { id, state, worker_id: workerId, version, ...trace && { trace } };
  }
  const assignment = connector.tasks[id];
  const partition = all.get(assignment.partition);
  if (partition === undefined) {
    const trace = `The task's state is unknown, because partition ${assignment.partition} of ` +
      "the status topic is unavailable.";
    return { id, state: "UNASSIGNED", worker_id: "", version, trace };
  }
  const isRestarting = assignment.isRestart &&
    partition.statuses.taskStatus(connector, id) === null;
  const state = isRestarting ? "RESTARTING" : "UNASSIGNED";
  return { id, state, worker_id: partition.leaderAddress, version };
}

function isActive({ state }: StateInfo): boolean {
  return state === "RUNNING" || state === "PAUSED";
}

/** A connector has no process of its own, so its state is its target state. */
export function statusOf(connector: StoredConnector, all: Statuses): ConnectorStatus {
  const { name, type, targetState, pluginVersion: version } = connector;
  const tasks = connector.tasks.map((_, id) => describeTask(connector, id, all));
  const worker_id = tasks.find((task) => task.worker_id !== "")?.worker_id ?? "";
  const isStopped = targetState === "STOPPED";
  const state = worker_id === "" && !isStopped ? "UNASSIGNED" : targetState;
  // The tasks of a stopped connector are listed until they have ended.
  const listed = activeTasks(connector).length === 0 ? tasks.filter(isActive) : tasks;
  return { name, connector: { state, worker_id, version }, tasks: listed, type };
}

export async function connectorStatus(
  context: ConnectContext,
  name: string,
  missing = notFound(`No status found for connector ${name}`),
): Promise<ConnectorStatus> {
  requirePermission(context, "Describe", name);
  const connector = await findConnector(context, name, () => missing);
  return statusOf(connector, await readStatuses(context, [connector]));
}

export async function taskStatus(
  context: ConnectContext,
  name: string,
  task: number,
): Promise<TaskStateInfo> {
  const missing = notFound(`No status found for task ${name}-${task}`);
  const { tasks } = await connectorStatus(context, name, missing);
  const status = tasks.find(({ id }) => id === task);
  if (status === undefined) throw missing;
  return status;
}

/** Returns the topics that the connector has used and the caller may describe (KIP-558). */
export async function activeTopics(context: ConnectContext, name: string): Promise<string[]> {
  requirePermission(context, "Describe", name);
  const { host, caller, state } = context;
  const connector = (await state.connectors()).get(name);
  if (connector === undefined) return [];
  // The topics of a removed task are in a partition that the connector no longer has.
  const all = await state.statuses(new Array(CONNECT_STATUS_PARTITIONS).keys());
  if (connector.tasks.some(({ partition }) => !all.has(partition))) {
    const message = `The topics of connector ${name} are unknown, because a broker is unavailable`;
    throw new KafkaError("LEADER_NOT_AVAILABLE", message);
  }
  const topics = [...all.values()].flatMap(({ statuses }) => statuses.activeTopics(connector));
  return [...new Set(topics)].filter(host.describeFilter(caller, "TOPIC")).sort();
}
