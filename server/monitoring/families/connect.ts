/** Metrics of the Kafka Connect tasks and worker processes on this node. */
import {
  counter,
  type Descriptor,
  type Family,
  gauge,
  labels,
  rows,
} from "../../../metrics/family.ts";
import type { TaskReport } from "../../../services/host.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";

const TASK = ["connector", "task"];
const STATES = ["UNASSIGNED", "RUNNING", "PAUSED", "FAILED", "RESTARTING"] as const;

const taskCounter = (name: string, help: string) =>
  counter(`takhin_connect_task_${name}_total`, help, TASK);
const taskGauge = (name: string, help: string) => gauge(`takhin_connect_task_${name}`, help, TASK);

const seconds = (ms: number | null | undefined) => typeof ms === "number" ? ms / 1000 : null;

const TASK_VALUES: readonly [Descriptor, (task: TaskReport) => number | null][] = [
  [
    taskCounter("restarts", "Automatic restarts after a failure."),
    ({ restarts }) => restarts,
  ],
  [
    taskCounter("records_read", "Records read from the source system or, by a sink, from Kafka."),
    ({ counters }) => counters.recordsRead,
  ],
  [
    taskCounter("records_written", "Records committed to Kafka or passed to the sink."),
    ({ counters }) => counters.recordsWritten,
  ],
  [
    taskCounter("records_filtered", "Records that a transform dropped."),
    ({ counters }) => counters.recordsFiltered,
  ],
  [
    taskCounter("records_skipped", "Bad records that were tolerated, including dead letters."),
    ({ counters }) => counters.recordsSkipped,
  ],
  [
    taskCounter("dead_letters", "Records written to the dead-letter topic."),
    ({ counters }) => counters.deadLetters,
  ],
  [
    taskGauge("last_commit_timestamp_seconds", "Time of the last commit, as Unix time."),
    ({ counters }) => seconds(counters.lastCommitMs),
  ],
  [
    taskGauge("problems", "Problems in the task's status, such as a table that is not captured."),
    ({ problems }) => problems?.length ?? 0,
  ],
  [taskGauge("lag_records", "Consumer lag of a sink task."), ({ lag }) => lag],
  [
    taskGauge("lag_bytes", "Bytes that a source has not yet read from its system."),
    ({ progress }) => progress.lagBytes ?? null,
  ],
  [
    taskGauge("lag_seconds", "Delay between a change in the source system and its processing."),
    ({ progress }) => seconds(progress.lagMs),
  ],
  [
    taskGauge("retained_bytes", "Bytes that the source system retains for the task, such as WAL."),
    ({ progress }) => progress.retainedBytes ?? null,
  ],
];

const TASKS = gauge("takhin_connect_tasks", "Tasks on this node, by state.", ["state"]);
const STATE = gauge("takhin_connect_task_state", "1 for the task's state.", [...TASK, "state"]);
const CPU = counter(
  "takhin_connect_worker_cpu_seconds_total",
  "User and system CPU time of a connector's current worker process, in seconds.",
  ["connector"],
);
const RESIDENT = gauge(
  "takhin_connect_worker_resident_memory_bytes",
  "Resident memory of a connector's worker process, in bytes.",
  ["connector"],
);

export const CONNECT_METRICS = [TASKS, STATE, ...TASK_VALUES.map(([each]) => each), CPU, RESIDENT];

export function connectFamilies({ connect }: NodeView, { showsNames }: Selection): Family[] {
  const tasks = connect.localTasks();
  if (tasks.length === 0) return [];
  const count = (state: string) => tasks.filter((task) => task.state === state).length;
  const totals = rows(TASKS, STATES, (state) => labels({ state }), count);
  if (!showsNames) return [totals];
  const workers = connect.localWorkers();
  const ofTask = ({ connector, task }: TaskReport) => labels({ connector, task });
  const ofWorker = ({ connector }: { readonly connector: string }) => labels({ connector });
  return [
    totals,
    rows(STATE, tasks, ({ connector, task, state }) => labels({ connector, task, state }), () => 1),
    ...TASK_VALUES.map(([descriptor, valueOf]) => rows(descriptor, tasks, ofTask, valueOf)),
    rows(CPU, workers, ofWorker, ({ cpuSeconds }) => cpuSeconds),
    rows(RESIDENT, workers, ofWorker, ({ residentBytes }) => residentBytes),
  ];
}
