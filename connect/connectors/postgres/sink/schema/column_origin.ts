/**
 * A column that the sink creates for a change event has a comment with its type and the event's LSN. It
 * distinguishes the columns that follow the source from those that an operator has added or retyped.
 */
import type { SinkRecord } from "../../../../data/record.ts";
import { quoteLiteral } from "../../connection.ts";
import type { Change } from "../changes.ts";
import type { SinkSettings } from "../config/settings.ts";
import { sourceField } from "../problems.ts";

export interface ColumnOrigin {
  readonly type: string;
  /** An event with a lower LSN can arrive later from another partition, and has the former schema. */
  readonly lsn: bigint;
}

export function lsnOf(record: SinkRecord): bigint | null {
  const lsn = sourceField(record, "lsn");
  return lsn !== null && /^\d+$/.test(lsn) ? BigInt(lsn) : null;
}

/** Returns null unless the change shows which columns the source keeps up to date. */
export function trackedLsn({ record, kind }: Change, { insertMode }: SinkSettings): bigint | null {
  return kind === "write" && insertMode !== "insert" ? lsnOf(record) : null;
}

export function parseOrigin(comment: string | null): ColumnOrigin | null {
  const match = /^Copied by Takhin as (\S+) since LSN (\d+)$/.exec(comment ?? "");
  return match && { type: match[1], lsn: BigInt(match[2]) };
}

export function originStatement(
  table: string,
  column: string,
  origin: ColumnOrigin | null,
): string {
  const text = origin && quoteLiteral(`Copied by Takhin as ${origin.type} since LSN ${origin.lsn}`);
  return `COMMENT ON COLUMN ${table}.${column} IS ${text ?? "NULL"}`;
}
