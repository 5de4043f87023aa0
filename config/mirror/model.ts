/** What the cluster metadata stores about a mirror, and the changes that the controller accepts (ADR 59). */

export interface MirrorSettings {
  /** The source's bootstrap servers. */
  readonly source: string;
  readonly sourceClusterId: string;
  /** RE2 patterns that match whole topic names, or null for the defaults. */
  readonly include: string | null;
  readonly exclude: string | null;
  /** RE2 patterns that match whole group IDs. Without them, all groups are selected. */
  readonly includeGroups?: string | null;
  readonly excludeGroups?: string | null;
  /** RE2 patterns that select ACLs by their principal, with or without `User:`. */
  readonly includePrincipals?: string | null;
  readonly excludePrincipals?: string | null;
  readonly copiesAcls: boolean;
  readonly throttleBytesPerSecond: number | null;
}

export interface TopicOwnership {
  /** Set from the last promotion until `mirror start`, or the rollback of all topics. */
  readonly isCutOver: boolean;
  /** The promoted topics, including those that have been deleted since. */
  readonly promoted: readonly string[];
  /** The topics that were deleted here while the source owned them, and await another copy. */
  readonly deleted: readonly string[];
}

/** The resource of a controller's report that is a note, not a problem. No topic can have this name. */
export const SHARED_ACLS = "shared ACLs";

export const MIRROR_STATES = ["mirroring", "failed", "sealed", "promoted", "rolled-back"] as const;

export type MirrorState = typeof MIRROR_STATES[number];

export interface MirrorTopic {
  readonly state: MirrorState;
  /** The metadata offset at the last change of state. An image with a higher offset includes that change. */
  readonly revision: number;
  /** The revision before that change, by which the controller recognizes a retry. */
  readonly previousRevision?: number;
  readonly sourceClusterId: string;
  /** Null if the source has no topic IDs. */
  readonly sourceTopicId: string | null;
  /** The first local leader epoch. Lower epochs are the source's. */
  readonly baseEpoch: number;
  /** Why the topic failed. */
  readonly reason: string | null;
  /** Why the records may differ from the source's, until `mirror verify` passes. */
  readonly unverified: string | null;
  /** Describes the offsets that the source deleted before they were copied. */
  readonly skipped: string | null;
  /** For a compacted topic, a time at which all partitions had reached the source's end. */
  readonly caughtUpAtMs: number | null;
  /** Set from a forced seal on. The log may then contain markers that the source lacks. */
  readonly isForced: boolean;
  /** Whether configs and ACLs have been copied since the topic was sealed. */
  readonly hasFinalMetadata: boolean;
  /** The end offsets at promotion, by partition. */
  readonly promotionOffsets: readonly number[] | null;
  /** Set once a rollback has committed all group offsets, which the source owns from then on. */
  readonly isCopiedBack?: boolean;
}

export type MirrorAction =
  | { readonly kind: "fail"; readonly reason: string }
  | { readonly kind: "flag-unverified"; readonly reason: string }
  /** Clears the flag only if its reason is still `reason`. */
  | { readonly kind: "verified"; readonly reason: string | null }
  | { readonly kind: "skipped"; readonly description: string }
  | { readonly kind: "caught-up"; readonly atMs: number }
  | { readonly kind: "seal"; readonly isForced: boolean }
  | { readonly kind: "unseal" }
  | {
    readonly kind: "promote";
    readonly endOffsets: readonly number[];
    /** For a forced promotion of `_schemas`, the highest ID in its records. */
    readonly highestSchemaId?: number;
  }
  | { readonly kind: "roll-back" }
  | { readonly kind: "copied-back" };

export interface MirrorChange {
  readonly topic: string;
  /** The controller rejects the change unless the topic still has this revision. */
  readonly revision: number;
  readonly action: MirrorAction;
}
