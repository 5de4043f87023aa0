/** Combines each task's stored status with the live report of its broker. */
import type { StoredConnector } from "../../../../connect/store/connector.ts";
import { visibleError } from "../../../connect/core/authorization.ts";
import type { Statuses } from "../../../connect/core/connect_state.ts";
import type { ConnectContext } from "../../../connect/core/context.ts";
import { currentStatus, statusOf, type TaskStateInfo } from "../../../connect/core/statuses.ts";
import { RETAINED_BYTES_MAX, type TaskReport } from "../../../host.ts";
import type { ConnectorTask, TaskProblem, TaskState } from "../../api/connectors.ts";
import type { Rates } from "../trends.ts";

const ERROR_LENGTH_MAX = 500;

export interface TaskSources {
  readonly context: ConnectContext;
  readonly statuses: Statuses;
  /** By connector name. */
  readonly reports: ReadonlyMap<string, readonly TaskReport[]>;
  readonly rates: Rates;
}

function problemCode(
  state: TaskState,
  hasTrace: boolean,
  hasProblems: boolean,
  retainedBytes: number | null,
): TaskProblem["code"] | null {
  if (state === "FAILED") return "failed";
  if (state === "UNKNOWN") return "unknown";
  // A task that is only starting has no trace.
  if (hasTrace && state === "RESTARTING") return "restarting";
  if (hasTrace && state === "UNASSIGNED") return "unassigned";
  if (hasProblems) return "reported";
  return (retainedBytes ?? 0) > RETAINED_BYTES_MAX ? "walRetained" : null;
}

function countersOf({ counters }: TaskReport): ConnectorTask["counters"] {
  const { recordsRead, recordsWritten, recordsFiltered, recordsSkipped, deadLetters } = counters;
  const lastCommitAt = counters.lastCommitMs;
  return {
    recordsRead,
    recordsWritten,
    recordsFiltered,
    recordsSkipped,
    deadLetters,
    lastCommitAt,
  };
}

function describeTask(
  connector: StoredConnector,
  info: TaskStateInfo,
  { context, statuses, reports, rates }: TaskSources,
): ConnectorTask {
  const { id, problems = [] } = info;
  const { partition, generation } = connector.tasks[id];
  const nodeId = statuses.get(partition)?.leaderId ?? null;
  const status = currentStatus(connector, id, statuses);
  // Without a current status, a report describes an earlier generation or another broker.
  const report = status === null
    ? undefined
    : reports.get(connector.name)?.find((each) => each.task === id && each.nodeId === nodeId);
  const state = nodeId === null ? "UNKNOWN" : info.state as TaskState;
  const visible = (error?: string | null) =>
    error ? visibleError(context, connector.name, error) : null;
  const trace = visible(status?.trace);
  const retainedBytes = report?.progress.retainedBytes ?? null;
  const code = problemCode(state, status?.trace !== undefined, problems.length > 0, retainedBytes);
  const error = trace?.split("\n", 1)[0].slice(0, ERROR_LENGTH_MAX) ?? null;
  const rateKey = `task ${connector.id} ${id} ${generation} ${nodeId}`;
  return {
    id,
    state,
    nodeId,
    problem: code && { task: id, code, error },
    problems: [...problems],
    trace,
    failureKind: report?.failureKind ?? null,
    lastError: visible(report?.lastError),
    restarts: report?.restarts ?? status?.restarts ?? null,
    nextAttemptAt: status?.retryAtMs ?? null,
    phase: report?.progress.phase ?? null,
    activity: info.activity,
    counters: report ? countersOf(report) : null,
    recordsPerSecond: rates.observe(rateKey, report?.counters.recordsWritten ?? null),
    lagRecords: report?.lag ?? null,
    lagBytes: report?.progress.lagBytes ?? null,
    lagMs: report?.progress.lagMs ?? null,
    retainedBytes,
  };
}

/** A stopped connector has no tasks once they have ended. */
export function describeTasks(connector: StoredConnector, sources: TaskSources): ConnectorTask[] {
  return statusOf(sources.context, connector, sources.statuses).tasks
    .map((info) => describeTask(connector, info, sources));
}
