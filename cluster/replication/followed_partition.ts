/** The fetch state of a partition that this broker follows in one leader epoch. */
import type { FetchRequest } from "../../protocol/messages/01_fetch.ts";
import { partitionKey } from "../../protocol/partition_key.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import type { Partition } from "../replicas/partition.ts";

type RequestedPartition = FetchRequest["topics"][number]["partitions"][number];

/** The partition is not in the leader's fetch session. */
const NOT_REQUESTED = -1;

export class FollowedPartition {
  private requestedOffset = NOT_REQUESTED;
  private requestedEpoch = NOT_REQUESTED;
  /** True if the log was reset to the leader's offset range and no fetch has succeeded since. */
  wasReset = false;
  /** True once a fetch has shown that the log is a prefix of this leader's log. */
  isVerified = false;
  /** The generation of the leader's purges when the log was last empty in this epoch, if it was. */
  copiedGeneration: number | null = null;
  /** The log start offset to report. It acknowledges DeleteRecords, so it must be durable. */
  durableStartOffset = 0;
  /** From the leader's last response. It is -1 before the first one, and after an error. */
  leaderHighWatermark = -1;
  /** The number of backoffs since the last successful fetch. */
  retries = 0;
  /** The sequence number of the last request that included this partition. */
  private lastRequest = 0;

  /** The partition's key in a fetch session. */
  readonly key: string;

  constructor(readonly partition: Partition, readonly leaderEpoch: number) {
    this.key = partitionKey(partition.topicId, partition.index);
  }

  get isRequested(): boolean {
    return this.requestedOffset !== NOT_REQUESTED;
  }

  clearRequested(): void {
    this.requestedOffset = NOT_REQUESTED;
  }

  /**
   * Builds this partition's entry for the given request, fetching from the log end offset. If
   * `hasConsumers`, also requests a response as soon as the high watermark advances (KIP-1166).
   */
  buildRequest(
    request: number,
    partitionMaxBytes: number,
    hasConsumers: boolean,
  ): RequestedPartition {
    const { index, log } = this.partition;
    this.requestedOffset = log.logEndOffset;
    this.requestedEpoch = log.leaderEpochs.latestEpoch;
    this.lastRequest = request;
    return {
      partition: index,
      currentLeaderEpoch: this.leaderEpoch,
      fetchOffset: this.requestedOffset,
      lastFetchedEpoch: this.requestedEpoch,
      logStartOffset: this.durableStartOffset,
      partitionMaxBytes,
      replicaDirectoryId: ZERO_UUID,
      highWatermark: hasConsumers ? log.highWatermark : Infinity,
    };
  }

  /**
   * Whether the response to this request still applies. It is stale if the log was truncated or
   * appended to since, or if the leader has changed (KAFKA-18991).
   */
  isResponseCurrent(request: number): boolean {
    const { log, leaderEpoch } = this.partition;
    return this.isRequested && this.lastRequest <= request && leaderEpoch === this.leaderEpoch &&
      log.logEndOffset === this.requestedOffset &&
      log.leaderEpochs.latestEpoch === this.requestedEpoch;
  }
}
