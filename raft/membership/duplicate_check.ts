/**
 * Distinguishes a replaced disk from a duplicate `node.id`. In both cases the log has a voter with
 * this node's id and a different directory id, but only in the second case is that voter still
 * fetching (ADR 8).
 */
import { ConfigError } from "../../config/parse.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { errorName, KafkaError } from "../../protocol/errors.ts";
import { DescribeQuorum } from "../../protocol/messages/55_describe_quorum.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import type { ReplicaKey } from "../consensus/messages.ts";
import type { QuorumPeers } from "../transport/peers.ts";

/** A voter is running after this many new fetches. A single one may be a late request of a dead process. */
const FETCHES_MIN = 3;
/** Estimated fetch times that are closer than this count as the same fetch, in milliseconds. */
const SAME_FETCH_MS = 100;
/** A voter is stopped after this many fetch timeouts, which is longer than `VoterChanges` waits. */
const STOPPED_TIMEOUTS = 2;

/** What is known about the other voter that has this node's id. */
export type OtherVoter =
  | { readonly state: "unknown" }
  | { readonly state: "running" | "stopped"; readonly replica: ReplicaKey };

const UNKNOWN: OtherVoter = { state: "unknown" };

export function duplicateNodeId({ id, directoryId }: ReplicaKey): ConfigError {
  return new ConfigError(
    "node.id",
    `node.id=${id} is already in use by a running controller with directory id ${directoryId}; ` +
      "give this node a unique node.id and an empty data directory, or stop the other process",
  );
}

export interface DuplicateCheckOptions {
  readonly self: ReplicaKey;
  readonly peers: QuorumPeers;
  readonly clock: Clock;
}

export class DuplicateCheck {
  /** The fetches of one voter that were seen in one leader epoch, timed by the local monotonic clock. */
  private seen = { key: "", lastFetchMs: 0, fetches: 0 };

  constructor(private readonly options: DuplicateCheckOptions) {}

  /** Queries the leader once. Call it repeatedly while the state is unknown. Rejects if the request fails. */
  async poll(leaderId: number): Promise<OtherVoter> {
    const { self, peers, clock } = this.options;
    const sentMs = clock.monotonic();
    const quorum = await this.describeQuorum(leaderId);
    const voter = quorum.currentVoters.find(({ replicaId }) => replicaId === self.id);
    const directoryId = voter?.replicaDirectoryId ?? ZERO_UUID;
    if (directoryId === ZERO_UUID || directoryId === self.directoryId) return UNKNOWN;
    const replica = { id: self.id, directoryId };
    if (quorum.leaderId === self.id) return { state: "running", replica };

    const key = `${quorum.leaderEpoch} ${directoryId}`;
    if (this.seen.key !== key) this.seen = { key, lastFetchMs: sentMs, fetches: 0 };
    const { seen } = this;
    // The leader reports its current time as its own last fetch, so clock skew cancels out.
    const leader = [...quorum.currentVoters, ...quorum.observers]
      .find(({ replicaId }) => replicaId === quorum.leaderId);
    if (leader === undefined) return UNKNOWN;
    const lastFetchMs = sentMs - (leader.lastFetchTimestamp - voter!.lastFetchTimestamp);
    if (voter!.lastFetchTimestamp >= 0 && lastFetchMs > seen.lastFetchMs + SAME_FETCH_MS) {
      seen.lastFetchMs = lastFetchMs;
      if (++seen.fetches >= FETCHES_MIN) return { state: "running", replica };
    }
    const isStopped = sentMs - seen.lastFetchMs > STOPPED_TIMEOUTS * peers.fetchTimeoutMs;
    return isStopped ? { state: "stopped", replica } : UNKNOWN;
  }

  private async describeQuorum(leaderId: number) {
    const response = await this.options.peers.transport.request(leaderId, DescribeQuorum, {
      topics: [{ topicName: CLUSTER_METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }],
    });
    const errorCode = response.errorCode || response.topics[0].partitions[0].errorCode;
    if (errorCode !== 0) throw new KafkaError(errorName(errorCode));
    return response.topics[0].partitions[0];
  }
}
