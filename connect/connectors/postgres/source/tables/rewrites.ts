/**
 * Distinguishes maintenance from rewrites that can change rows. `VACUUM FULL` and `CLUSTER` preserve
 * each row's `xmin` and the TOAST table's OID. `ALTER TABLE` replaces both, and `TRUNCATE` leaves no row.
 */
import { parsePlainJson } from "../../../../../lib/text/plain_json.ts";
import { RetriableError } from "../../../../data/errors.ts";
import { type PostgresConnection, PostgresError, quoteIdentifier } from "../../connection.ts";
import type { Storage, TableShape } from "./table_shape.ts";

const SAMPLE_PAGES_MAX = 16;
const TIMEOUTS = "SET LOCAL lock_timeout = 200; SET LOCAL statement_timeout = 2000";
/** The table is locked, or was altered after its shape was read. */
const CONCURRENT_DDL = ["55P03", "40P01", "42P01", "42703", "3F000"];
/** The role lacks `SELECT`, or the query timed out. */
const UNREADABLE = ["42501", "57014"];

/** What is known about a table or partition that has a new file. */
export interface Rewrite {
  /** It has a row from before the last check, or never had any. */
  readonly isMaintenance?: boolean;
  readonly hasSameToast: boolean;
  /** `ALTER TABLE` wrote its rows without altering a column. */
  readonly isTableAltered?: boolean;
  /** The added columns in which the earlier rows got no value. */
  readonly nullColumns?: readonly (number | null)[];
}

function sampleQuery(
  before: TableShape,
  after: TableShape,
  rewritten: readonly Storage[],
  horizon: number | null,
): string {
  const isOld = `age(r.xmin) NOT BETWEEN 0 AND age((${horizon} % 4294967296)::text::xid)`;
  const used = before.storage.filter((each) => each.hasRows).map(({ oid }) => oid);
  // The count of inserts lags and can be reset, so `reltuples` must agree. TRUNCATE sets it to -1.
  const isUnused =
    `(count(r.ctid) = 0 AND c.oid <> ALL ('{${used}}') AND NOT pg_is_in_recovery() AND
    bool_and(c.reltuples = 0) AND pg_stat_get_tuples_inserted(c.oid) = 0)`;
  const nullColumns = after.columns.filter(({ number }) => number > before.lastColumnNumber)
    .map(({ name, number }) =>
      `CASE WHEN ${isUnused} OR bool_or(${isOld} AND r.${quoteIdentifier(name)} IS NULL)
        THEN ${number} END`
    );
  return `SELECT c.oid, json_strip_nulls(json_build_object(
      'isMaintenance', ${isUnused} OR bool_or(${isOld}),
      'isTableAltered', bool_or(r.xmin = c.xmin AND r.cmin::text::int8 <= c.cmin::text::int8 AND
        NOT EXISTS (SELECT FROM pg_attribute a WHERE attrelid = c.oid AND a.xmin = c.xmin)),
      'nullColumns', ARRAY[${nullColumns}]::int[])) AS json
    FROM pg_class c LEFT JOIN ${quoteIdentifier(after.schema, after.name)} r
      ON r.tableoid = c.oid AND r.ctid < '(${SAMPLE_PAGES_MAX},0)'
    WHERE c.oid IN (${rewritten.map(({ oid }) => oid)}) GROUP BY c.oid`;
}

/**
 * All transactions below `horizon` ended before `before` was read. Returns null if concurrent DDL
 * prevents the check.
 */
export async function findRewrites(
  connection: PostgresConnection,
  before: TableShape,
  after: TableShape,
  horizon: number | null,
): Promise<Rewrite[] | null> {
  const earlier = new Map(before.storage.map((each) => [each.oid, each]));
  const rewritten = after.storage.filter(({ oid, file }) =>
    file !== (earlier.get(oid)?.file ?? oid)
  );
  if (rewritten.length === 0) return [];
  const samples = new Map<number, Partial<Rewrite>>();
  try {
    const query = sampleQuery(before, after, rewritten, horizon);
    const { rows } = await connection.query(`${TIMEOUTS}; ${query}`);
    for (const { oid, json } of rows) samples.set(Number(oid), parsePlainJson(json!));
  } catch (error) {
    const cause = error instanceof RetriableError ? error.cause : error;
    if (!(cause instanceof PostgresError)) throw error;
    if (CONCURRENT_DDL.includes(cause.code)) return null;
    if (!UNREADABLE.includes(cause.code)) throw error;
  }
  return rewritten.map(({ oid, toast }) => (
    { ...samples.get(oid), hasSameToast: toast !== 0 && toast === earlier.get(oid)?.toast }
  ));
}
