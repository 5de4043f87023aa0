/** Writes a batch within the open transaction, and isolates its bad records by bisection. */
import { DataError } from "../../../data/errors.ts";
import type { SinkRecord } from "../../../data/record.ts";
import type { PostgresConnection, PostgresError } from "../connection.ts";
import type { InsertMode } from "./config/settings.ts";
import { plan, planInOrder, type Step, withoutSupersededFirst } from "./plan.ts";
import { partitionOf, type RowChange } from "./rows.ts";
import {
  isDataError,
  isForeignKeyViolation,
  isUniqueViolation,
  toDataError,
} from "./sql_errors.ts";
import type { StepWriter } from "./step_writer.ts";

/** After this many rounds, a violation is a bad record without waiting for other partitions. */
const ROUNDS_MAX = 200;

export interface BisectOptions {
  readonly database: PostgresConnection;
  readonly writer: StepWriter;
  readonly insertMode: InsertMode;
  /** Returns the error that stops the task, or null if a violation is only a bad record. */
  diagnose(change: RowChange, error: PostgresError): Promise<Error | null>;
  /** Rejects to abort the batch. */
  onBadRecord(record: SinkRecord, error: DataError): Promise<void>;
}

/** The changes that wait for other partitions, by partition. */
type Postponed = Map<string, RowChange[]>;

/** Returns the error, with the steps rolled back, if the data is at fault. */
async function attempt(
  steps: readonly Step[],
  { database, writer }: BisectOptions,
): Promise<PostgresError | DataError | null> {
  await database.query("SAVEPOINT attempt; SET CONSTRAINTS ALL DEFERRED");
  try {
    await writer.write(steps);
    await database.query("SET CONSTRAINTS ALL IMMEDIATE; RELEASE attempt");
    return null;
  } catch (error) {
    if (!isDataError(error) && !(error instanceof DataError)) throw error;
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
  if (isDataError(error) && changes.length > 1 && isUniqueViolation(error)) {
    error = await attempt(planInOrder(changes, options.insertMode), options);
  }
  if (error === null) return;
  const [first] = changes;
  if (changes.length > 1) {
    const middle = changes.length >> 1;
    await bisect(changes.slice(0, middle), postponed, options);
    await bisect(changes.slice(middle), postponed, options);
  } else if (error instanceof DataError) {
    await options.onBadRecord(first.record, error);
  } else if (first.move?.isKeyOnly && !first.table.isReferenced) {
    // A constraint may reject the new key until the create has changed the other columns.
    await bisect([{ ...first, move: null }], postponed, options);
  } else if (postponed !== null && (isForeignKeyViolation(error) || isUniqueViolation(error))) {
    postponed.set(partitionOf(first), [first]);
  } else {
    const problem = await options.diagnose(first, error);
    if (problem !== null) throw problem;
    await options.onBadRecord(first.record, toDataError(error, first.table.sql));
  }
}

/** Removes one waiting change: preferably one that a later change supersedes, or else a bad one. */
async function unblock(queues: RowChange[][], options: BisectOptions): Promise<RowChange[]> {
  for (const [index, queue] of options.insertMode === "insert" ? [] : queues.entries()) {
    const rest = withoutSupersededFirst(queue);
    if (rest !== null) return queues.with(index, rest).flat();
  }
  const [first, ...rest] = queues.flat();
  await bisect([first], null, options);
  return rest;
}

/**
 * Kafka does not order records across partitions, so a row can precede the row that it refers to.
 * After such a violation, the rest of the partition waits until the other partitions have advanced.
 */
export async function writeBisecting(
  changes: readonly RowChange[],
  options: BisectOptions,
): Promise<void> {
  let pending = changes;
  for (let round = 0; round < ROUNDS_MAX && pending.length > 0; round++) {
    const postponed: Postponed = new Map();
    await bisect(pending, postponed, options);
    const queues = [...postponed.values()];
    const isBlocked = queues.flat().length === pending.length;
    pending = isBlocked ? await unblock(queues, options) : queues.flat();
  }
  await bisect(pending, null, options);
}
