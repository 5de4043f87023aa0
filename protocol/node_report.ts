/** Returns the hidden broker config key with which a node's report is requested (ADR 23). */
export function reportKey(kind: string): string {
  return `takhin.report.${kind}`;
}

/** The hidden topic config key of `next_record.ts`. */
export const NEXT_RECORD_KEY = "takhin.report.next.record";

/** A lasting fault between the reporting node and another. Either of them, or the network, may be the cause. */
export interface PeerProblem {
  readonly peer: number;
  /**
   * With `dns`, the peer is still reachable at its last addresses. With `slow`, it delays writes. With
   * `throttled`, a CPU limit makes the reporting node delay all others, and `peer` is its own ID.
   */
  readonly kind: "unreachable" | "dns" | "slow" | "throttled";
  readonly address: string | null;
  readonly error: string;
  readonly durationMs: number;
  /**
   * Whether leaders remove a slow peer from ISRs. It is set if the controller has found the peer to be the cause, which
   * may be the reporting node. Release 0.3 omits it, and reports the followers that it finds slow.
   */
  readonly isDemoted?: boolean;
}

export const PEER_PROBLEM_CODES = {
  unreachable: "peerUnreachable",
  dns: "dnsFailing",
  throttled: "cpuThrottled",
  slow: "followerSlow",
} as const;

/** The cluster-wide config key that ends a migration. It is never stored. */
export const FINISH_MIGRATION = "takhin.migration.finish";

/** The replacement of Apache Kafka's nodes, one at a time (ADR 78). */
export interface Migration {
  /** While it is open, the cluster stores nothing that Kafka cannot honor. */
  readonly state: "none" | "open" | "finished";
  /** The registered brokers and the voters, whether or not they are running. */
  readonly nodes: readonly { readonly id: number; readonly software: "Takhin" | "Kafka" }[];
  readonly kafkaNodes: readonly number[];
}

/** The report `peers`. */
export interface PeersReport {
  readonly nodeId: number;
  /** The time since the node last had all committed metadata, or null if it never had. */
  readonly metadataAgeMs: number | null;
  readonly problems: readonly (PeerProblem & { problem: string; remedy: string })[];
  /** These cover the whole cluster. Earlier releases omit them. */
  readonly placementProblems?: readonly { problem: string; remedy: string }[];
  /** The number of controllers at which the node can look for a leader. Earlier releases omit it. */
  readonly knownControllers?: number;
  readonly migration?: Migration & {
    /** The features in use that Kafka cannot serve, during a migration. */
    readonly blockers: readonly string[];
    /** Set during a migration if the quorum is dynamic, although this node has `controller.quorum.voters`. */
    readonly ignoresStaticVoters?: true;
  };
}

/** An entry of the report `owners`, which lists the connectors that run with a SCRAM password. */
export interface ConnectorOwner {
  readonly connector: string;
  readonly scramUser: string;
}
