/** The live figures of tasks, for `GET /connectors?expand=progress`. Kafka Connect has no such expansion. */
import type { StoredConnector } from "../../../connect/store/connector.ts";
import type { TaskReport } from "../../host.ts";
import { visibleError } from "./authorization.ts";
import type { ConnectContext } from "./context.ts";

/** Null means unknown, or not applicable to the connector. */
export interface ProgressInfo {
  readonly id: number;
  readonly phase: string | null;
  readonly records_read: number;
  readonly records_written: number;
  readonly records_filtered: number;
  readonly records_skipped: number;
  readonly dead_letters: number;
  readonly lag_records: number | null;
  readonly lag_bytes: number | null;
  readonly lag_ms: number | null;
  readonly retained_bytes: number | null;
  readonly restarts: number;
  readonly last_error: string | null;
}

function describeProgress(context: ConnectContext, report: TaskReport): ProgressInfo {
  const { connector, task, counters, progress, lastError } = report;
  return {
    id: task,
    phase: progress.phase ?? null,
    records_read: counters.recordsRead,
    records_written: counters.recordsWritten,
    records_filtered: counters.recordsFiltered,
    records_skipped: counters.recordsSkipped,
    dead_letters: counters.deadLetters,
    lag_records: report.lag,
    lag_bytes: progress.lagBytes ?? null,
    lag_ms: progress.lagMs ?? null,
    retained_bytes: progress.retainedBytes ?? null,
    restarts: report.restarts,
    last_error: lastError === null ? null : visibleError(context, connector, lastError),
  };
}

/**
 * Returns a lookup of each connector's tasks. It omits a task that no broker reports, or that two
 * brokers report because it is moving.
 */
export async function readProgress(
  context: ConnectContext,
): Promise<(connector: StoredConnector) => ProgressInfo[]> {
  const { tasks } = await context.host.connect.taskReports();
  const byConnector = Map.groupBy(tasks, ({ connector }) => connector);
  return ({ name, tasks }) =>
    tasks.flatMap((_, id) => {
      const reports = byConnector.get(name)?.filter(({ task }) => task === id) ?? [];
      return reports.length === 1 ? [describeProgress(context, reports[0])] : [];
    });
}
