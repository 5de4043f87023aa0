/** Derives the states of connectors and tasks from their configs and the status topic. */
import { CONNECT_STATUS_PARTITIONS } from "../../../config/internal_topics.ts";
import { listProblems, type TaskProblem } from "../../../connect/data/task_problem.ts";
import { activeTasks, type StoredConnector } from "../../../connect/store/connector.ts";
import type { TaskState, TaskStatus } from "../../../connect/store/status_records.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { requirePermission, visibleError } from "./authorization.ts";
import type { Statuses } from "./connect_state.ts";
import type { ConnectContext } from "./context.ts";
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
  /** Omitted if there are none. */
  readonly problems?: readonly TaskProblem[];
  readonly activity?: string;
}

export interface ConnectorStatus {
  readonly name: string;
  readonly connector: StateInfo;
  readonly tasks: readonly TaskStateInfo[];
  readonly type: "source" | "sink" | "unknown";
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

function describeTask(
  context: ConnectContext,
  connector: StoredConnector,
  id: number,
  all: Statuses,
): TaskStateInfo {
  const version = connector.pluginVersion;
  const status = currentStatus(connector, id, all);
  if (status !== null) {
    const { state, workerId, trace, progress } = status;
    const problems = listProblems(status);
    return {
      id,
      state,
      worker_id: workerId,
      version,
      ...trace && { trace: visibleError(context, connector.name, trace) },
      ...problems.length > 0 && { problems },
      ...progress?.activity && { activity: progress.activity },
    };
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

/**
 * Whether no task can start with the config, for example because a plugin or a secret is missing. In
 * Kafka Connect, those errors fail the connector itself.
 */
export function hasConnectorFailed(connector: StoredConnector, all: Statuses): boolean {
  const tasks = activeTasks(connector).map((_, id) => currentStatus(connector, id, all));
  return tasks.length > 0 &&
    tasks.every((status) => status?.state === "FAILED" && status.failureKind === "config");
}

/** A connector has no process of its own, so its state is its target state unless it has failed. */
export function statusOf(
  context: ConnectContext,
  connector: StoredConnector,
  all: Statuses,
): ConnectorStatus {
  const { name, type, targetState, pluginVersion: version } = connector;
  const tasks = connector.tasks.map((_, id) => describeTask(context, connector, id, all));
  const worker_id = tasks.find((task) => task.worker_id !== "")?.worker_id ?? "";
  const isStopped = targetState === "STOPPED";
  const state = worker_id === "" && !isStopped ? "UNASSIGNED" : targetState;
  // The tasks of a stopped connector are listed until they have ended.
  const listed = activeTasks(connector).length === 0 ? tasks.filter(isActive) : tasks;
  const failure = hasConnectorFailed(connector, all) &&
    { state: "FAILED", trace: tasks[0].trace } as const;
  return { name, connector: { state, worker_id, version, ...failure }, tasks: listed, type };
}

/** Returns null unless this node failed to read the connector's config. */
export function unreadableStatus({ state }: ConnectContext, name: string): ConnectorStatus | null {
  const trace = state.configs.unreadable.get(name);
  if (trace === undefined) return null;
  const connector = { state: "FAILED", worker_id: "", version: "", trace } as const;
  return { name, connector, tasks: [], type: "unknown" };
}

export async function connectorStatus(
  context: ConnectContext,
  name: string,
  missing = notFound(`No status found for connector ${name}`),
): Promise<ConnectorStatus> {
  requirePermission(context, "Describe", name);
  const connector = (await context.state.connectors()).get(name);
  const status = connector === undefined
    ? unreadableStatus(context, name)
    : statusOf(context, connector, await readStatuses(context, [connector]));
  if (status === null) throw missing;
  return status;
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
