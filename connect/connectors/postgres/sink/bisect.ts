/** Writes a batch within the open transaction, and isolates its bad records by bisection. */
import type { DataError } from "../../../data/errors.ts";
import type { SinkRecord } from "../../../data/record.ts";
import type { PostgresConnection, PostgresError } from "../connection.ts";
import type { InsertMode } from "./config/settings.ts";
import { plan, planInOrder, type Step } from "./plan.ts";
import type { RowChange } from "./rows.ts";
import {
  isDataError,
  isForeignKeyViolation,
  isUniqueViolation,
  toDataError,
} from "./sql_errors.ts";
import type { StepWriter } from "./step_writer.ts";

export interface BisectOptions {
  readonly database: PostgresConnection;
  readonly writer: StepWriter;
  readonly insertMode: InsertMode;
  /** Rejects to abort the batch. */
  onBadRecord(record: SinkRecord, error: DataError): Promise<void>;
}

/** The changes that wait for other partitions, by partition. */
type Postponed = Map<string, RowChange[]>;

function partitionOf({ record: { origin } }: RowChange): string {
  return `${origin.topic}:${origin.partition}`;
}

/** Returns the error, with the steps rolled back, if the data is at fault. */
async function attempt(
  steps: readonly Step[],
  { database, writer }: BisectOptions,
): Promise<PostgresError | null> {
  await database.query("SAVEPOINT attempt; SET CONSTRAINTS ALL DEFERRED");
  try {
    await writer.write(steps);
    await database.query("SET CONSTRAINTS ALL IMMEDIATE; RELEASE attempt");
    return null;
  } catch (error) {
    if (!isDataError(error)) throw error;
    await database.query("ROLLBACK TO attempt; RELEASE attempt");
    return error;
  }
}

async function bisect(
  candidates: readonly RowChange[],
  postponed: Postponed | null,
  options: BisectOptions,
): Promise<void> {
  const changes: RowChange[] = [];
  for (const change of candidates) {
    const waiting = postponed?.size ? postponed.get(partitionOf(change)) : undefined;
    (waiting ?? changes).push(change);
  }
  if (changes.length === 0) return;
  let error = await attempt(plan(changes, options.insertMode), options);
  if (error !== null && changes.length > 1 && isUniqueViolation(error)) {
    error = await attempt(planInOrder(changes, options.insertMode), options);
  }
  if (error === null) return;
  const [first] = changes;
  if (changes.length > 1) {
    const middle = changes.length >> 1;
    await bisect(changes.slice(0, middle), postponed, options);
    await bisect(changes.slice(middle), postponed, options);
  } else if (postponed !== null && (isForeignKeyViolation(error) || isUniqueViolation(error))) {
    postponed.set(partitionOf(first), [first]);
  } else {
    await options.onBadRecord(first.record, toDataError(error, first.table.sql));
  }
}

/**
 * Kafka does not order records across partitions, so a row can precede the row that it refers to.
 * After such a violation, the rest of the partition waits until the other partitions have advanced.
 * Each round but the last completes at least one change.
 */
export async function writeBisecting(
  changes: readonly RowChange[],
  options: BisectOptions,
): Promise<void> {
  let pending = changes;
  while (new Set(pending.map(partitionOf)).size > 1) {
    const postponed: Postponed = new Map();
    await bisect(pending, postponed, options);
    const remaining = [...postponed.values()].flat();
    if (remaining.length === pending.length) break;
    pending = remaining;
  }
  await bisect(pending, null, options);
}
