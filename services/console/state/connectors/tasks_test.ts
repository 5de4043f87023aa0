import { withConfig } from "../../../../connect/store/connector.ts";
import {
  StatusPartition,
  type TaskStatus,
  taskStatusRecord,
} from "../../../../connect/store/status_records.ts";
import { newCounters } from "../../../../connect/tasks/counters.ts";
import { systemClock } from "../../../../lib/async/clock.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import type { ConnectContext } from "../../../connect/core/context.ts";
import { RETAINED_BYTES_MAX, type TaskReport } from "../../../host.ts";
import { Rates } from "../trends.ts";
import { summarize } from "./connectors.ts";
import { describeTasks } from "./tasks.ts";

/** Task N has partition N of the status topic, which broker N + 1 leads. */
const CONNECTOR = withConfig(new Map(), {
  name: "c",
  type: "sink",
  pluginVersion: "1",
  config: { "connector.class": "Sink" },
  owner: { principal: { type: "User", name: "a" }, host: "127.0.0.1" },
  taskCount: 2,
}, { id: "id", targetState: "RUNNING" });

const ADMIN = {
  caller: { role: "admin" },
  host: { permits: () => true },
} as unknown as ConnectContext;

/** A null status means that the task's partition is unavailable. */
function describe(
  statuses: readonly (Partial<TaskStatus> | null)[],
  reports: readonly Partial<TaskReport>[],
) {
  const partitions = statuses.flatMap((status, task) => {
    if (status === null) return [];
    const partition = new StatusPartition(task);
    const ids = { connector: "c", connectorId: "id", generation: 1, task, nodeId: task + 1 };
    partition.apply(taskStatusRecord({ ...ids, state: "RUNNING", workerId: "h:1", ...status }));
    return [[task, { leaderId: task + 1, leaderAddress: "h:1", statuses: partition }] as const];
  });
  const reported = reports.map((report, task): TaskReport => ({
    ...{ connector: "c", task, nodeId: task + 1, state: "RUNNING", counters: newCounters() },
    ...{ lag: 5, progress: {}, restarts: 0, nextAttemptMs: null, lastError: null, ...report },
  }));
  const tasks = describeTasks(CONNECTOR, {
    context: ADMIN,
    statuses: new Map(partitions),
    reports: new Map([["c", reported]]),
    rates: new Rates(systemClock),
  });
  return { tasks, row: summarize(CONNECTOR, tasks) };
}

Deno.test("connector tasks: the lag is the sum of all tasks, and unknown if a broker did not report", () => {
  assertEquals(describe([{}, {}], [{}, {}]).row.lagRecords, 10);
  const { row, tasks } = describe([{}, {}], [{}]);
  assertEquals([row.lagRecords, tasks[1].state, tasks[1].counters], [null, "RUNNING", null]);
});

Deno.test("connector tasks: a task whose status is unavailable is unknown, even if it was reported", () => {
  const { row, tasks: [, task] } = describe([{}, null], [{}, {}]);
  assertEquals([task.state, task.nodeId, task.counters, task.restarts], [
    "UNKNOWN",
    null,
    null,
    null,
  ]);
  assertEquals(row.taskStates, [{ state: "UNKNOWN", tasks: 1 }, { state: "RUNNING", tasks: 1 }]);
  assertEquals(row.problem, { task: 1, code: "unknown", error: null });
});

Deno.test("connector tasks: after a failover, the previous broker's status and report are ignored", () => {
  const { row, tasks: [, task] } = describe([{}, { nodeId: 7 }], [{}, { nodeId: 7 }]);
  assertEquals([task.state, task.nodeId, task.lagRecords, row.problem], [
    "UNASSIGNED",
    2,
    null,
    null,
  ]);
});

Deno.test("connector tasks: a failure is more urgent than retained WAL, and has its next attempt", () => {
  const retaining = { progress: { retainedBytes: RETAINED_BYTES_MAX + 1 } };
  const restarting = { state: "RESTARTING", trace: "Error: down\n  at f", retryAtMs: 9 } as const;
  const { row, tasks } = describe([{}, restarting], [retaining, { restarts: 3 }]);
  assertEquals(row.problem, { task: 1, code: "restarting", error: "Error: down" });
  assertEquals([tasks[0].problem?.code, tasks[1].nextAttemptAt, tasks[1].restarts], [
    "walRetained",
    9,
    3,
  ]);
});
