/** `connector list|describe|config`. */
import { pluralize } from "../../../lib/text/pluralize.ts";
import { type Command, ExitCode, noArguments, onlyArgument } from "../../command.ts";
import { printLine } from "../../format/output.ts";
import { printJson, printResult, UNKNOWN } from "../../format/result.ts";
import { sizeText } from "../../format/size.ts";
import { type Cell, table } from "../../format/table.ts";
import { type ConnectApi, connectorPath, unless } from "./api.ts";
import {
  Expanded,
  type Progress,
  type Snapshot,
  Snapshots,
  Status,
  StoredConfig,
  Topics,
} from "./responses.ts";
import { API_OPTIONS, openApi } from "./target.ts";

/** The Java runtime ignores the expansion `progress`, so it is undefined there. */
type Reports = readonly Progress[] | undefined;

type Figure = (report: Progress) => number | null;

/** Adds up a figure. Returns null if no task has it, and `UNKNOWN` if a task's figure is missing. */
function total(reports: readonly (Progress | undefined)[], figure: Figure): Cell {
  const values = reports.map((report) => report && figure(report));
  if (values.every((value) => value === null)) return null;
  return values.every((value) => typeof value === "number")
    ? values.reduce((sum, value) => sum + value)
    : UNKNOWN;
}

const asSize = (cell: Cell): Cell => typeof cell === "number" ? sizeText(cell) : cell;

/** The cells that describe the progress of some of a connector's tasks. */
function progressCells({ type, tasks }: Status, all: readonly Progress[]) {
  const reports = tasks.map(({ id }) => all.find((report) => report.id === id));
  const records = total(reports, (each) => each.lag_records) ?? (tasks.length > 0 ? UNKNOWN : null);
  return {
    of: (figure: Figure) => total(reports, figure),
    lag: type !== "sink"
      ? asSize(total(reports, (each) => each.lag_bytes))
      : typeof records === "number"
      ? pluralize(records, "record")
      : records,
    retained: type === "sink" ? null : asSize(total(reports, (each) => each.retained_bytes)),
  };
}

function listRow(status: Status, progress: Reports): Cell[] {
  const { name, type, connector, tasks } = status;
  const counts = [...Map.groupBy(tasks, ({ state }) => state)]
    .map(([state, { length }]) => `${length} ${state}`);
  const problems = tasks.flatMap((task) => task.problems ?? []);
  if (problems.length > 0) counts.push(pluralize(problems.length, "problem"));
  const row = [name, type ?? UNKNOWN, connector.state, counts.join(", ") || null];
  if (progress === undefined) return row;
  const { of, lag, retained } = progressCells(status, progress);
  return [...row, of((each) => each.records_written), lag, retained, of((each) => each.restarts)];
}

export const connectorList: Command = {
  name: "connector list",
  summary: "List connectors with their task states and lag",
  usage: "connector list [OPTION]...",
  options: API_OPTIONS,
  notes:
    "LAG is a sink's consumer lag, or how far a source is behind its system. RETAINED is what that\n" +
    "system keeps for the source, such as WAL. The Java runtime reports only states.",
  async run(args) {
    noArguments(args);
    const api = await openApi(args);
    const all = Object.values(await api.get("/connectors?expand=status&expand=progress", Expanded))
      .flatMap(({ status, progress }) => status === undefined ? [] : [{ status, progress }])
      .sort((a, b) => a.status.name < b.status.name ? -1 : 1);
    if (args.has("json")) {
      for (const { status, progress = null } of all) printJson({ ...status, progress });
      return ExitCode.OK;
    }
    const header = ["NAME", "TYPE", "STATE", "TASKS"];
    // Takhin omits the progress of a connector whose config is unreadable.
    const hasProgress = all.some(({ progress }) => progress !== undefined);
    if (hasProgress) header.push("WRITTEN", "LAG", "RETAINED", "RESTARTS");
    const rows = all.map(({ status, progress = [] }) =>
      listRow(status, hasProgress ? progress : undefined)
    );
    table(header, rows).forEach(printLine);
    return ExitCode.OK;
  },
};

function taskTable(status: Status, progress: Reports): string[] {
  const header = ["TASK", "STATE", "WORKER"];
  if (progress !== undefined) {
    header.push("PHASE", "READ", "WRITTEN", "FILTERED", "SKIPPED", "DEAD-LETTERS");
    header.push("LAG", "RETAINED", "RESTARTS");
  }
  const rows = status.tasks.map((task): Cell[] => {
    const row = [task.id, task.state, task.worker_id || null];
    if (progress === undefined) return row;
    const { of, lag, retained } = progressCells({ ...status, tasks: [task] }, progress);
    return [
      ...row,
      progress.find(({ id }) => id === task.id)?.phase ?? null,
      ...[of((each) => each.records_read), of((each) => each.records_written)],
      ...[of((each) => each.records_filtered), of((each) => each.records_skipped)],
      ...[of((each) => each.dead_letters), lag, retained, of((each) => each.restarts)],
    ];
  });
  return table(header, rows);
}

function problemLines({ tasks }: Status): string[] {
  return tasks.flatMap(({ id, activity, problems = [] }) => [
    ...activity === undefined ? [] : ["", `Activity of task ${id}: ${activity}`],
    ...problems.flatMap(({ table, cause, remedy }) => [
      "",
      `Problem of task ${id}${table === null ? "" : ` with table ${table}`}:`,
      `  Cause: ${cause}`,
      `  Remedy: ${remedy}`,
    ]),
  ]);
}

/** Null means unknown. */
function snapshotLines(snapshots: readonly Snapshot[] | null): string[] {
  if (snapshots === null) return ["", `Snapshots: ${UNKNOWN}`];
  const rows = snapshots.map((
    { tables, state, error },
  ) => [state, tables.join(", "), error ?? null]);
  return rows.length === 0 ? [] : ["", ...table(["SNAPSHOT", "TABLES", "ERROR"], rows)];
}

/** Returns null if a broker is unavailable. Earlier releases do not have the route. */
function readSnapshots(api: ConnectApi, name: string): Promise<Snapshot[] | null> {
  const response = unless([404], api.get(`${connectorPath(name)}/snapshots`, Snapshots));
  return unless([503], response.then((body) => body?.snapshots ?? []));
}

function errorLines({ connector, tasks }: Status, progress: Reports): string[] {
  const section = (title: string, text: string | null | undefined) =>
    text ? ["", title, text.trimEnd().replace(/^/gm, "  ")] : [];
  return [
    ...section("Error of the connector:", connector.trace),
    ...tasks.flatMap(({ id, trace }) =>
      trace ? section(`Error of task ${id}:`, trace) : section(
        `Previous error of task ${id}:`,
        progress?.find((each) => each.id === id)?.last_error,
      )
    ),
  ];
}

export const connectorDescribe: Command = {
  name: "connector describe",
  summary: "Show a connector's tasks, progress and errors",
  usage: "connector describe NAME [OPTION]...",
  options: API_OPTIONS,
  notes: "A task's counters start at zero when it is reconfigured, restarted on request, or moved.",
  async run(args) {
    const name = onlyArgument(args, "connector name");
    const api = await openApi(args);
    const status = await api.get(`${connectorPath(name)}/status`, Status);
    const [expanded, used] = await Promise.all([
      api.get("/connectors?expand=progress", Expanded),
      // Topic tracking can be disabled in the Java runtime (403), or a broker unavailable (503).
      unless([403, 503], api.get(`${connectorPath(name)}/topics`, Topics)),
    ]);
    const progress = expanded[name]?.progress;
    const topics = used?.[name]?.topics ?? null;
    const snapshots = progress && status.type === "source" ? await readSnapshots(api, name) : [];
    const lines = [
      `Connector ${name} (${status.type ?? UNKNOWN}) is ${status.connector.state}.`,
      `Topics: ${topics === null ? UNKNOWN : topics.join(", ") || "-"}`,
      ...status.tasks.length === 0 ? [] : ["", ...taskTable(status, progress)],
      ...snapshotLines(snapshots),
      ...problemLines(status),
      ...errorLines(status, progress),
    ];
    printResult(
      args,
      { ...status, topics, progress: progress ?? null, snapshots },
      lines.join("\n"),
    );
    return ExitCode.OK;
  },
};

export const connectorConfig: Command = {
  name: "connector config",
  summary: "Print a connector's config, including its passwords",
  usage: "connector config NAME [OPTION]...",
  options: API_OPTIONS,
  notes: "The output is valid input for `takhin connector apply`.",
  async run(args) {
    const name = onlyArgument(args, "connector name");
    const config = await (await openApi(args)).get(`${connectorPath(name)}/config`, StoredConfig);
    printResult(args, { name, config }, JSON.stringify({ name, config }, null, 2));
    return ExitCode.OK;
  },
};
