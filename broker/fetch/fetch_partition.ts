/** The state of one partition in a fetch. A session or a connection retains it as a cursor (`cursors.ts`). */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { boundedTopicName } from "../../storage/topic_partition.ts";
import type { FetchRequest, FetchResponse } from "../../protocol/messages/01_fetch.ts";
import { partitionKey } from "../../protocol/partition_key.ts";
import type { Partition, PartitionWatcher } from "../../cluster/replicas/partition.ts";
import type { Follower } from "../../cluster/replication/follower.ts";

type FetchTopic = FetchRequest["topics"][number];
export type RequestedPartition = FetchTopic["partitions"][number];
export type PartitionData = NonNullable<
  NonNullable<FetchResponse["responses"]>[number]["partitions"]
>[number];

const NO_EPOCH = -1;

/** Returns the key of a partition: by topic ID if the request uses IDs, otherwise by topic name. */
export function fetchKey(topicId: string, topic: string | null, partition: number): string {
  if (topicId !== ZERO_UUID) return partitionKey(topicId, partition);
  return `${boundedTopicName(topic ?? "")}/${partition}`;
}

/** Normalizes any negative epoch to `NO_EPOCH`. */
function epochOf(epoch: number): number {
  return epoch < 0 ? NO_EPOCH : epoch;
}

export class FetchPartition implements PartitionWatcher {
  fetchOffset = 0;
  bytesMax = 0;
  currentLeaderEpoch = NO_EPOCH;
  lastFetchedEpoch = NO_EPOCH;
  /**
   * The high watermark that a follower knows. The fetch completes as soon as the leader's is
   * higher. Infinite for other clients (KIP-1166).
   */
  knownWatermark = Infinity;
  /** The follower's log start offset. */
  followerStartOffset = -1;
  /** Partitions of a session are read in ascending order of rank. */
  rank = 0;
  /** Set while the cursor is idle. */
  idleIn: { activate(partition: FetchPartition): void } | null = null;
  /** The follower for which each request counts as a fetch while the cursor is idle. */
  follower: Follower | undefined = undefined;
  private watched: Partition | null = null;
  /** The offsets in the last response. The partition is included again if either changes. */
  private highWatermark = -1;
  private logStartOffset = -1;

  constructor(
    readonly topicId: string,
    /** Null while the topic ID is unknown. */
    public topic: string | null,
    readonly index: number,
    request: RequestedPartition,
  ) {
    this.update(request);
  }

  get key(): string {
    return fetchKey(this.topicId, this.topic, this.index);
  }

  /** Updates the fetch parameters from a request. */
  update(request: RequestedPartition): void {
    this.fetchOffset = request.fetchOffset;
    this.bytesMax = request.partitionMaxBytes;
    this.currentLeaderEpoch = epochOf(request.currentLeaderEpoch);
    this.lastFetchedEpoch = epochOf(request.lastFetchedEpoch);
    this.followerStartOffset = request.logStartOffset;
    this.knownWatermark = request.highWatermark;
  }

  get isIdle(): boolean {
    return this.idleIn !== null;
  }

  /** The cursor keeps watching while it is active, because a busy partition alternates with every request. */
  watch(source: Partition | null): void {
    if (source === this.watched) return;
    this.watched?.unwatch(this);
    this.watched = source;
    source?.watch(this);
  }

  partitionChanged(): void {
    this.idleIn?.activate(this);
  }

  /** Forces the next response to include this partition. */
  forceResponse(): void {
    this.highWatermark = -1;
  }

  /** Caches the offsets that are sent to the client. */
  cacheOffsets(data: PartitionData): void {
    this.highWatermark = data.highWatermark ?? 0;
    this.logStartOffset = data.logStartOffset ?? -1;
  }

  /** Whether the client has been sent these offsets. */
  hasCachedOffsets(
    log: { readonly highWatermark: number; readonly logStartOffset: number },
  ): boolean {
    return log.highWatermark === this.highWatermark && log.logStartOffset === this.logStartOffset;
  }

  /** Whether an incremental response must include this partition. */
  mustRespond(data: PartitionData): boolean {
    const { highWatermark = 0, logStartOffset = -1, errorCode = 0 } = data;
    return recordBytes(data) > 0 || errorCode !== 0 ||
      highWatermark !== this.highWatermark || logStartOffset !== this.logStartOffset ||
      (data.divergingEpoch?.epoch ?? -1) >= 0 || (data.preferredReadReplica ?? -1) >= 0;
  }

  /** Like `mustRespond`, but also caches the offsets in `data`. */
  updateResponseData(data: PartitionData): boolean {
    const changed = this.mustRespond(data);
    this.cacheOffsets(data);
    if ((data.errorCode ?? 0) !== 0) this.forceResponse(); // Respond again once the error clears.
    return changed;
  }
}

/** Returns the size of a partition's records in a response. */
export function recordBytes({ records }: PartitionData): number {
  return records == null ? 0 : records.byteLength;
}
