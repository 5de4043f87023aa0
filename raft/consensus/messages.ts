/**
 * The core's form of the Raft RPCs (KIP-595): Vote (52), BeginQuorumEpoch (53), EndQuorumEpoch (54)
 * and Fetch (1).
 */

/**
 * Identifies a replica by node id and directory id (KIP-853). The directory id is empty if it is
 * unknown, as for static voters.
 */
export interface ReplicaKey {
  readonly id: number;
  readonly directoryId: string;
}

/** Compares only the ids if either directory id is unknown. */
export function isSameReplica(a: ReplicaKey, b: ReplicaKey): boolean {
  const isKnown = a.directoryId !== "" && b.directoryId !== "";
  return a.id === b.id && (!isKnown || a.directoryId === b.directoryId);
}

export function includesReplica(voters: readonly ReplicaKey[], replica: ReplicaKey): boolean {
  return voters.some((voter) => isSameReplica(voter, replica));
}

/** The end of a log or of one of its epochs. Logs are compared by epoch first, then by offset. */
export interface LogEnd {
  readonly epoch: number;
  readonly endOffset: number;
}

/** Negative if a log that ends at `a` is less up-to-date than one that ends at `b`. */
export function compareEnds(a: LogEnd, b: LogEnd): number {
  return a.epoch - b.epoch || a.endOffset - b.endOffset;
}

export function laterEnd(a: LogEnd, b: LogEnd): LogEnd {
  return compareEnds(a, b) >= 0 ? a : b;
}

export interface VoteRequest {
  readonly kind: "vote";
  readonly epoch: number;
  readonly candidate: ReplicaKey;
  /** The intended recipient. A node whose disk was replaced is a different replica. */
  readonly voter: ReplicaKey;
  readonly lastEpoch: number;
  readonly endOffset: number;
  /** A pre-vote checks whether the vote would be granted, without casting it (KIP-996). */
  readonly preVote: boolean;
}

export interface BeginEpochRequest {
  readonly kind: "beginEpoch";
  readonly epoch: number;
  readonly leaderId: number;
}

export interface EndEpochRequest {
  readonly kind: "endEpoch";
  readonly epoch: number;
  readonly leaderId: number;
  /** The preferred candidates, most up-to-date first. */
  readonly successors: readonly number[];
}

export interface FetchRequest {
  readonly kind: "fetch";
  readonly epoch: number;
  readonly replica: ReplicaKey;
  readonly lastEpoch: number;
  readonly fetchOffset: number;
  readonly highWatermark: number;
  /** The sender has lost records and has no leader, so it accepts them from any replica. */
  readonly isRepair?: boolean;
}

export type PeerRequest = VoteRequest | BeginEpochRequest | EndEpochRequest | FetchRequest;

/** The sender's epoch and leader, which every response carries. `leaderId` is -1 if unknown. */
export interface KnownLeader {
  readonly epoch: number;
  readonly leaderId: number;
}

/** The leader's result for a fetch. */
export type FetchOutcome =
  /** The records from `offset` on, if any. The driver reads them. */
  | { readonly kind: "records"; readonly offset: number }
  /** The logs diverge in or before this epoch. */
  | { readonly kind: "diverging"; readonly end: LogEnd }
  /** The fetch offset is below the log start offset, so the replica must fetch this snapshot. */
  | { readonly kind: "snapshot"; readonly end: LogEnd };

export type PeerResponse =
  & KnownLeader
  & (
    | { readonly kind: "vote"; readonly isGranted: boolean }
    | { readonly kind: "beginEpoch" | "endEpoch" }
    /** `outcome` is null if the recipient is not the leader in the request's epoch. */
    | {
      readonly kind: "fetch";
      readonly highWatermark: number;
      readonly outcome: FetchOutcome | null;
    }
  );
