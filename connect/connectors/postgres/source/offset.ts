/** The source's position, and its form as a Connect offset. */
import type { RawConfig } from "../../../config/config_def.ts";
import { DataError } from "../../../data/errors.ts";
import type { Json, JsonObject, SourceOffset } from "../../../data/record.ts";

/**
 * The progress within a transaction. The LSNs of changes increase within a transaction but not
 * across transactions, and the rows of a `COPY` share them.
 */
export interface PartialTransaction {
  /** The start of the commit record, which identifies the transaction. */
  readonly commitLsn: bigint;
  readonly changeLsn: bigint;
  /** The number of changes at `changeLsn` that are done. */
  readonly changeCount: number;
}

export interface Position {
  /** All transactions whose commit record starts before this LSN are done. */
  readonly lsn: bigint;
  /** The end of the last commit record, for `source.sequence`. */
  readonly lastCommitLsn: bigint | null;
  readonly partial: PartialTransaction | null;
  /** Whether a snapshot was started and is not complete. */
  readonly isSnapshotPending: boolean;
}

export function positionAt(lsn: bigint): Position {
  return { lsn, lastCommitLsn: null, partial: null, isSnapshotPending: false };
}

export function sourcePartition(topicPrefix: string): JsonObject {
  return { server: topicPrefix };
}

function toJson(integer: bigint): Json {
  return integer <= Number.MAX_SAFE_INTEGER ? Number(integer) : integer;
}

export function toOffset({ lsn, lastCommitLsn, partial, isSnapshotPending }: Position): JsonObject {
  return {
    lsn: toJson(lsn),
    ...lastCommitLsn !== null && { lsn_commit: toJson(lastCommitLsn) },
    ...partial !== null && {
      tx_commit_lsn: toJson(partial.commitLsn),
      tx_change_lsn: toJson(partial.changeLsn),
      tx_change_count: partial.changeCount,
    },
    ...isSnapshotPending && { snapshot: "INITIAL", snapshot_completed: false },
  };
}

function integerField(offset: JsonObject, name: string): bigint {
  const value = offset[name];
  const integer = typeof value === "number" && Number.isSafeInteger(value) ? BigInt(value) : value;
  if (typeof integer === "bigint" && BigInt.asUintN(64, integer) === integer) return integer;
  throw new DataError(`the offset's ${name} must be a non-negative integer of up to 64 bits`);
}

/** Also reads Debezium's offsets, and then repeats a transaction that was in progress. Throws `DataError`. */
export function parseOffset(offset: JsonObject): Position {
  const has = (name: string) => (offset[name] ?? null) !== null;
  const lsn = integerField(offset, "lsn");
  const lastCommitLsn = has("lsn_commit") ? integerField(offset, "lsn_commit") : null;
  const partial = !has("tx_commit_lsn") ? null : {
    commitLsn: integerField(offset, "tx_commit_lsn"),
    changeLsn: integerField(offset, "tx_change_lsn"),
    changeCount: Number(integerField(offset, "tx_change_count")),
  };
  const isSnapshot = offset.snapshot === true || offset.snapshot === "INITIAL";
  const isComplete = offset.snapshot_completed === true || offset.last_snapshot_record === true;
  return {
    lsn: lastCommitLsn !== null && lastCommitLsn > lsn ? lastCommitLsn : lsn,
    lastCommitLsn,
    partial,
    isSnapshotPending: isSnapshot && !isComplete,
  };
}

export function checkOffsets(config: RawConfig, offsets: readonly SourceOffset[]): void {
  const prefix = config["topic.prefix"]?.trim();
  for (const { partition, offset } of offsets) {
    if (offset === null) continue;
    if (partition.server !== prefix || Object.keys(partition).length !== 1) {
      throw new DataError(`the partition must be ${JSON.stringify(sourcePartition(prefix))}`);
    }
    parseOffset(offset);
  }
}
