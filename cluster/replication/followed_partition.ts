/** A partition that this node follows in one epoch of its leader, as that one is asked for it. */
import type { FetchRequest } from "../../protocol/messages/01_fetch.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import type { Partition } from "../replicas/partition.ts";

type RequestedPartition = FetchRequest["topics"][number]["partitions"][number];

/** The leader's session does not have the partition. */
const NOT_ASKED = -1;

export class FollowedPartition {
  private askedOffset = NOT_ASKED;
  private askedEpoch = NOT_ASKED;
  /** The log was moved to where the leader's is, and nothing has come since. */
  hasMoved = false;
  /** The number of the request that asked for it last. */
  private askedIn = 0;

  /** How it is told from others in a session. */
  readonly key: string;

  constructor(readonly partition: Partition, readonly leaderEpoch: number) {
    this.key = `${partition.topicId}/${partition.index}`;
  }

  get isAsked(): boolean {
    return this.askedOffset !== NOT_ASKED;
  }

  forgetAsked(): void {
    this.askedOffset = NOT_ASKED;
  }

  /**
   * Asks for what follows the log as it is, in the request of this number; and for the high watermark as soon as
   * it moves, if this node `hasReaders` (KIP-1166).
   */
  ask(request: number, partitionMaxBytes: number, hasReaders: boolean): RequestedPartition {
    const { index, log } = this.partition;
    this.askedOffset = log.logEndOffset;
    this.askedEpoch = log.leaderEpochs.latestEpoch;
    this.askedIn = request;
    return {
      partition: index,
      currentLeaderEpoch: this.leaderEpoch,
      fetchOffset: this.askedOffset,
      lastFetchedEpoch: this.askedEpoch,
      logStartOffset: log.logStartOffset,
      partitionMaxBytes,
      replicaDirectoryId: ZERO_UUID,
      highWatermark: hasReaders ? log.highWatermark : Infinity,
    };
  }

  /**
   * Whether the answer to this request is about the log as it is. One that comes late may speak of a log that
   * was cut or appended to since, or of another leader's (KAFKA-18991).
   */
  isAnsweredBy(request: number): boolean {
    const { log, leaderEpoch } = this.partition;
    return this.isAsked && this.askedIn <= request && leaderEpoch === this.leaderEpoch &&
      log.logEndOffset === this.askedOffset && log.leaderEpochs.latestEpoch === this.askedEpoch;
  }
}
