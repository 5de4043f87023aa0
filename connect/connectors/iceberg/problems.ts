/** The problems that the sink reports about a table. */
import { confirmCommands, resetCommands, restartCommand } from "../../data/restore.ts";
import { dismissCommand, type TaskProblem } from "../../data/task_problem.ts";
import { offsetsKey } from "./offsets.ts";

type Remedy = (connector: string, table: string) => string;

const unset: Remedy = (connector, table) =>
  `\`ALTER TABLE ${table} UNSET TBLPROPERTIES ('${offsetsKey(connector)}')\` in Spark`;

const REMEDIES = {
  table_unavailable: () => "Check the catalog and the bucket. The task retries, and loses nothing.",
  table_missing: (connector) =>
    "Create it, or set iceberg.tables.auto-create-enabled=true and use records with a schema. " +
    `Then run ${restartCommand(connector)}.`,
  too_many_tables: () => "Check iceberg.tables.route-field, or split the topics among connectors.",
  schema_incompatible: (connector) => `Then run ${restartCommand(connector)}.`,
  table_lost_rows: (connector) =>
    `To write the missing rows that the topics still have, run ${resetCommands(connector)}. ` +
    `To continue without them, run ${confirmCommands(connector)}.`,
  table_offsets_unknown: (connector, table) =>
    `To rebuild the table, drop it and run ${
      resetCommands(connector)
    }. To continue although rows ` +
    `may be missing or repeated, run ${unset(connector, table)}, then ${
      confirmCommands(connector)
    }.`,
  replay_skipped: (connector, table) =>
    `If the table has these rows, run ${dismissCommand(connector, table)}. To write all records ` +
    `again, delete its rows, run ${unset(connector, table)}, then ${resetCommands(connector)}.`,
  table_ahead_of_topic: (connector, table) =>
    `To keep these rows, run ${dismissCommand(connector, table)}. To rebuild the table from the ` +
    `topics, drop it and run ${resetCommands(connector)}.`,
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
