/**
 * Decides what happens to a damaged log. Startup, crash recovery and repair only collect evidence
 * and perform the action (ADR 6). The rule is to serve whatever is provably intact, to report what
 * is gone, and to discard valid batches only if no client can depend on them.
 */
import { invariant } from "../../lib/invariant.ts";
import type { LogConfig } from "../log/log_config.ts";
import type { FaultKind } from "./batch_check.ts";

export type Finding =
  /** Bytes without a valid batch. */
  | "invalid"
  /** A segment ends before the next one starts. */
  | "gap"
  /** A segment is missing, or shorter than its inventory states. */
  | "short"
  /** No replica has the records. */
  | "lost"
  /** `log repair` has removed records. */
  | "repaired";

export type Action =
  /** Changes nothing. Reads of lost offsets fail. */
  | "keep"
  /** Opens the log, and replaces the range with another replica's. */
  | "repair"
  /** Truncates the log, because another replica has what follows. */
  | "refetch"
  /** Truncates the log, unless a later finding takes it offline. */
  | "truncate"
  /** Removes the range and keeps the later batches, unless a later finding takes the log offline. */
  | "drop"
  /** Raises the log start offset past the range, and reports the loss. */
  | "advanceStart"
  /** Leaves the files unchanged, until another replica leads or the operator repairs the log. */
  | "offline";

/** Rows read their facts from left to right, so a costly one may be a getter. */
export interface Facts {
  /** The partition has other replicas, in sync or not. */
  readonly isReplicated: boolean;
  /** Another replica is in the ISR or the ELR, so it has the committed records. */
  readonly hasCompleteReplica: boolean;
  /** This is the leader or the only replica, so it sets the log start offset. */
  readonly ownsStart: boolean;
  /** A mirror fetches a truncated end again, but would never notice a hole. */
  readonly isMirror: boolean;
  /** The object store may have the records. */
  readonly isTiered: boolean;
  /** Compaction may have left gaps, under the current `cleanup.policy` or an earlier one. */
  readonly isCompacted: boolean;
  /** The cleaner has provably not reached it. */
  readonly isUncleaned: boolean;
  /** `cleanup.policy` includes `delete`, so consumers must expect the log start offset to advance. */
  readonly expires: boolean;
  /** The open log can look for another copy of the range. */
  readonly canRepair: boolean;
  /** The log retains records below its recovery point. */
  readonly hasFsynced: boolean;
  readonly kind: FaultKind;
  /** The inventory already lists the segment as damaged. */
  readonly isKnown: boolean;
  readonly isFsynced: boolean;
  /** It looks like an interrupted write: an unwritten page, or an incomplete last batch. */
  readonly isTorn: boolean;
  /** It is at the end of the active segment. */
  readonly isLogEnd: boolean;
  /** It starts at the first segment, and no byte of its segments remains. */
  readonly isLogStart: boolean;
  /** No byte of it remains, and a clean shutdown has recorded where it ended. */
  readonly isRemoved: boolean;
  /** No record of the log remains. */
  readonly isWholeLog: boolean;
  readonly precedesBatch: boolean;
  readonly precedesCommitted: boolean;
  /** A later segment has a valid batch. */
  readonly precedesSegment: boolean;
}

/** Why an invalid range is not treated as a torn write. */
export type Reason = "precedesBatch" | "isNotTorn" | "isFsynced" | "precedesSegment";

export type Row = readonly [
  finding: Finding,
  when: Partial<Facts>,
  action: Action,
  reason?: Reason,
];

/** The first matching row applies. */
// deno-fmt-ignore
export const RECOVERY_TABLE = [
  // The later batches may exist nowhere else, so a range that no crash explains is repaired (ADR 6).
  ["invalid",  { isKnown: true },                                             "repair"],
  ["invalid",  { canRepair: true, isLogEnd: false, isFsynced: true },         "repair"],
  ["invalid",  { canRepair: true, precedesCommitted: true },                  "repair"],
  ["invalid",  { canRepair: true, isLogEnd: false, isTorn: false },           "repair"],
  ["invalid",  { hasCompleteReplica: true },                                  "refetch"],
  // Only the operator discards corrupt data (ADR 6).
  ["invalid",  { precedesBatch: true, isFsynced: true, hasFsynced: true },    "offline", "precedesBatch"],
  ["invalid",  { precedesBatch: true, isTorn: false },                        "offline", "precedesBatch"],
  ["invalid",  { kind: "offset" },                                            "offline", "isNotTorn"],
  ["invalid",  { kind: "format", isTorn: false },                             "offline", "isNotTorn"],
  ["invalid",  { isFsynced: true, hasFsynced: true },                         "offline", "isFsynced"],
  ["invalid",  { isTorn: false, precedesSegment: true },                      "offline", "precedesSegment"],
  // A crash explains the range. Replicas compare only their ends, so they must not have holes.
  ["invalid",  { isReplicated: true },                                        "truncate"],
  ["invalid",  { isMirror: true },                                            "truncate"],
  ["invalid",  {},                                                            "drop"],
  // A power failure can shorten a segment to a batch boundary, but compaction leaves gaps too.
  ["gap",      { isFsynced: true },                                           "keep"],
  ["gap",      { isReplicated: true, hasCompleteReplica: true },              "refetch"],
  ["gap",      { isReplicated: true, isCompacted: false },                    "truncate"],
  ["gap",      { isReplicated: true, isUncleaned: true },                     "truncate"],
  ["gap",      { isMirror: true },                                            "truncate"],
  ["gap",      {},                                                            "keep"],
  // A replica that lacks its end is not elected over one that has it (ADR 11).
  ["short",    { isLogEnd: true, isFsynced: false },                          "keep"],
  ["short",    { isLogEnd: true, isFsynced: true, isReplicated: true },       "refetch"],
  ["short",    { isLogEnd: true, isRemoved: true },                           "keep"],
  ["short",    { isLogEnd: true, isFsynced: true },                           "offline"],
  ["short",    {},                                                            "repair"],
  // The rest of a compacted log would look like a complete table.
  ["lost",     { ownsStart: false },                                          "keep"],
  ["lost",     { isTiered: true },                                            "keep"],
  ["lost",     { isMirror: true },                                            "keep"],
  ["lost",     { isLogStart: true, expires: true },                           "advanceStart"],
  ["lost",     { isWholeLog: true },                                          "advanceStart"],
  ["lost",     {},                                                            "keep"],
  // The log has gaps where another replica has records.
  ["repaired", { hasCompleteReplica: true },                                  "offline"],
  ["repaired", {},                                                            "keep"],
] as const satisfies readonly Row[];

type FactsRead<R, F> = R extends readonly [F, infer When, ...unknown[]] ? keyof When : never;

/** Every fact that a row of the finding reads. A new fact in a row is a type error in each caller. */
export type Evidence<F extends Finding> = Pick<
  Facts,
  FactsRead<typeof RECOVERY_TABLE[number], F> & keyof Facts
>;

/** The facts that follow from a partition's metadata. */
export type ReplicaFacts = Pick<Facts, "isReplicated" | "hasCompleteReplica">;

/** The facts of a log that recovery cannot complete from another replica. */
export const ONLY_REPLICA: ReplicaFacts = { isReplicated: false, hasCompleteReplica: false };

/** Returns the facts that follow from a topic's configs. */
export function policyOf(config: LogConfig): Pick<Facts, "isTiered" | "isMirror" | "expires"> {
  return {
    isTiered: config.remote !== null,
    isMirror: config.isMirroring === true,
    expires: config.delete,
  };
}

export function decide<F extends Finding>(
  finding: F,
  evidence: NoInfer<Evidence<F>>,
): { action: Action; reason?: Reason } {
  const holds = ([fact, value]: [string, unknown]) => evidence[fact as keyof Evidence<F>] === value;
  const row: Row | undefined = RECOVERY_TABLE.find(([each, facts]) =>
    each === finding && Object.entries(facts).every(holds)
  );
  invariant(row !== undefined, "the last row of each finding matches any evidence");
  const [, , action, reason] = row;
  return { action, reason };
}
