/** Stops the task before a change whose effect depends on the order of records in different partitions. */
import type { SinkRecord } from "../../../data/record.ts";
import type { TaskProblemError } from "../../../data/task_problem.ts";
import { isCaptured } from "./changes.ts";
import { problemError, snapshotAdvice } from "./problems.ts";
import type { RowChange } from "./rows.ts";
import type { SinkSession } from "./session.ts";
import type { Cascade, Table } from "./table.ts";

export const REPLICA_ADVICE =
  "Set `session.replication.role=replica`, which disables foreign keys and triggers for the sink";

export function foreignKeyProblem(
  record: SinkRecord,
  table: Table,
  constraint: string | null,
): TaskProblemError {
  return problemError(record, {
    code: "foreign_key",
    cause: `The foreign key ${constraint} rejects or cascades a change to ${table.sql}, and ` +
      "records of different topics and partitions do not arrive in the source's order",
    remedy: `${REPLICA_ADVICE}. Alternatively, drop the foreign key in the target database`,
  });
}

function fires({ onDelete, onUpdate, isOnPrimaryKey }: Cascade, row: RowChange): boolean {
  if (row.kind === "write") return onUpdate && !isOnPrimaryKey;
  return onDelete || row.newKey !== null;
}

export function dependsOnOrder({ kind, table }: RowChange): boolean {
  return kind === "truncate" || table.cascades.length > 0;
}

/** Throws `TaskProblemError`. */
export async function checkOrder(row: RowChange, session: SinkSession): Promise<void> {
  const { record, table, record: { origin: { topic } } } = row;
  const { replicationRole, topics, tableFormat, insertMode } = session.settings;
  const hasOnePartition = await session.hasOnePartition(topic);
  if (row.kind === "truncate" && !hasOnePartition) {
    throw problemError(record, {
      code: "truncate_unordered",
      cause: `A truncate of ${table.sql} could remove later rows and keep earlier ones, because ` +
        `the topic ${topic} has several partitions`,
      remedy: "Set `snapshot.replace.rows=true` and `truncate.enabled=false`, " +
        `and run ${snapshotAdvice(record)}`,
    });
  }
  if (replicationRole === "origin" || (row.kind === "write" && insertMode === "insert")) return;
  const hasOneTopic = topics?.length === 1;
  // The other table of a captured database may be written by another connector.
  const feedsBoth = hasOneTopic && hasOnePartition && tableFormat.includes("${source.table}") &&
    !topic.endsWith(`.${table.name}`);
  const isOtherOrdered = feedsBoth || (hasOneTopic && !isCaptured(record));
  const cascade = table.cascades.find((cascade) =>
    fires(cascade, row) && !(cascade.isSelf ? hasOnePartition : isOtherOrdered)
  );
  if (cascade !== undefined) throw foreignKeyProblem(record, table, cascade.name);
}
