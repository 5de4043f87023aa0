/** The problems that the sink reports about a table. */
import { confirmCommands, resetCommands, restartCommand } from "../../data/restore.ts";
import { dismissCommand, type TaskProblem } from "../../data/task_problem.ts";
import type { SinkTaskContext } from "../../plugins/plugin.ts";
import { offsetsKey } from "./offsets.ts";

const WARNINGS_MAX = 1_000;

type Remedy = (connector: string, table: string) => string;

const unset: Remedy = (connector, table) =>
  `\`ALTER TABLE ${table} UNSET TBLPROPERTIES ('${offsetsKey(connector)}')\` in Spark`;

const replay = (connector: string): string =>
  `${resetCommands(connector)}, and dismiss replay_skipped for the tables that have kept rows`;

const REMEDIES = {
  table_unavailable: () => "Check the catalog and the bucket. The task retries, and loses nothing.",
  table_missing: (connector) =>
    "Create it, or set iceberg.tables.auto-create-enabled=true and use records with a schema. " +
    `Then run ${restartCommand(connector)}.`,
  too_many_tables: () => "Check iceberg.tables.route-field, or split the topics among connectors.",
  too_many_snapshots: (_, table) =>
    `Run \`CALL system.expire_snapshots('${table}')\` in Spark daily. If that is not enough, ` +
    "retain fewer snapshots, or increase iceberg.control.commit.interval-ms.",
  schema_incompatible: (connector) => `Then run ${restartCommand(connector)}.`,
  table_lost_rows: (connector) =>
    `To write the missing rows that the topics still have, run ${replay(connector)}. ` +
    `To continue without them, run ${confirmCommands(connector)}.`,
  table_offsets_unknown: (connector, table) =>
    `To rebuild the table, drop it, run ${replay(connector)}. ` +
    `To continue although rows may be missing or repeated, run ${unset(connector, table)}, ` +
    `then ${confirmCommands(connector)}.`,
  replay_skipped: (connector, table) =>
    `If the table has these rows, run ${dismissCommand(connector, table)}. To write all records ` +
    `again, delete its rows, run ${unset(connector, table)}, then ${resetCommands(connector)}.`,
  table_ahead_of_topic: (connector, table) =>
    `To keep these rows, run ${dismissCommand(connector, table)}. To rebuild the table from the ` +
    `topics, drop it, run ${replay(connector)}.`,
  migration_unverified: (connector, table) =>
    `If the table has each earlier record once, run ${dismissCommand(connector, table)}. To ` +
    `rebuild it from the records that the topics still have, drop it, run ${replay(connector)}.`,
} satisfies Record<string, Remedy>;

export type ProblemCode = keyof typeof REMEDIES;

export function tableProblem(
  code: ProblemCode,
  connector: string,
  table: string,
  cause: string,
): TaskProblem {
  return { code, table, cause, remedy: REMEDIES[code](connector, table) };
}

/** The problems that do not stop the task. They outlast a restart. */
export class Warnings {
  private current: readonly TaskProblem[];

  constructor(private readonly context: SinkTaskContext) {
    this.current = context.earlierProblems ?? [];
  }

  add(code: ProblemCode, table: string, cause: string): void {
    const isKnown = this.current.some((each) => each.code === code && each.table === table);
    if (isKnown || this.current.length >= WARNINGS_MAX) return;
    const problem = tableProblem(code, this.context.connectorName, table, cause);
    this.set([...this.current, { ...problem, id: crypto.randomUUID() }]);
  }

  remove(code: ProblemCode, table: string): void {
    this.set(this.current.filter((each) => each.code !== code || each.table !== table));
  }

  set(problems: readonly TaskProblem[]): void {
    this.current = problems;
    this.context.reportProblems(problems);
  }
}
