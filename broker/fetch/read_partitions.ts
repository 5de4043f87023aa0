/**
 * Reading what a fetch asks for: partition after partition, within the limits of each and of the
 * whole answer (KIP-74).
 */
import type { Steps } from "../../lib/async/pacer.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { Isolation, ReadInfo, ReadOptions } from "../../cluster/replicas/partition_reading.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { ReplicationThrottle } from "../../cluster/replication/replication_throttle.ts";
import type { FetchPartition } from "./fetch_partition.ts";
import { NO_PREFERRED_REPLICA } from "./replica_selector.ts";
import type { IdlePartitions } from "./session_partitions.ts";

/** How much is read for who is to read elsewhere, or later. */
const NOTHING = { bytesMax: 0, minOneBatch: false };

export interface FetchParams {
  /** -1 for consumers; a broker's id for a follower. */
  readonly replicaId: number;
  /** The epoch of a follower's registration, or -1. */
  readonly replicaEpoch: number;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolation: Isolation;
  readonly leaderOnly: boolean;
  /** Holds back what followers ask for; null for consumers, and while nothing is throttled. */
  readonly throttle: ReplicationThrottle | null;
  /** Chooses a replica for a consumer, or -1; null where everybody reads from whom he asks. */
  readonly preferredReplica: ((partition: Partition, offset: number) => number) | null;
}

/** What reading one partition gave. */
export interface PartitionRead {
  readonly partition: FetchPartition;
  readonly errorCode: number;
  /** Null with an error. */
  readonly info: ReadInfo | null;
  /** The partition that was read; null with an error. */
  readonly source: Partition | null;
  /** The source's `changeCount` at the time of the read. */
  readonly changeCount: number;
  /** The replica that the consumer is to read from instead, or -1. */
  readonly preferredReplica: number;
}

export interface FetchReads {
  readonly reads: PartitionRead[];
  readonly bytes: number;
  /** Whether the answer must not wait: an error, a log that went another way, or more to come. */
  readonly urgent: boolean;
}

/** Told of errors that no client can cause. */
export type ReportError = (error: unknown, topic: string) => void;

export interface ReadContext {
  /** Whether the fetch has just arrived. Only then is it current about what a follower has. */
  readonly hasArrived?: boolean;
  /** Null unless the fetch is incremental. */
  readonly idle?: IdlePartitions | null;
  /** Whether reading has taken so long that the response must be sent without further records. */
  readonly isOverdue?: () => boolean;
}

/** Reads the partitions of a fetch in order. An incremental fetch that is overdue omits the remaining ones. */
export function* readPartitions(
  replicas: ReplicaManager,
  partitions: readonly FetchPartition[],
  params: FetchParams,
  report: ReportError,
  { hasArrived = false, idle = null, isOverdue }: ReadContext = {},
): Steps<FetchReads> {
  const reads: PartitionRead[] = [];
  let left = params.maxBytes;
  let bytes = 0;
  let urgent = false;
  for (const partition of partitions) {
    if (reads.length > 0) {
      yield;
      if (isOverdue?.()) {
        if (idle !== null) {
          for (const read of reads) idle.moveToEnd(read.partition);
          return { reads, bytes, urgent: true };
        }
        // A full response must list every partition, but reading no records is cheap.
        if (bytes > 0) left = 0;
      }
    }
    const bytesMax = Math.min(partition.bytesMax, left);
    const limits = { bytesMax, minOneBatch: bytes === 0 };
    const read = readPartition(replicas, partition, params, limits, report, hasArrived);
    const length = read.info?.slice?.byteLength ?? 0;
    bytes += length;
    left = Math.max(0, left - length);
    if (isUrgent(read)) urgent = true;
    else if (hasArrived && idle !== null && isUpToDate(read, params)) {
      idle.add(partition, read.source!, read.source!.follower(params.replicaId));
    }
    reads.push(read);
  }
  return { reads, bytes, urgent };
}

/** Checks what one partition has for a waiting fetch. Errors are reported by the read that follows the wait. */
export function probePartition(
  replicas: ReplicaManager,
  partition: FetchPartition,
  params: FetchParams,
): Pick<FetchReads, "bytes" | "urgent"> {
  const limits = { bytesMax: Math.min(partition.bytesMax, params.maxBytes), minOneBatch: true };
  const read = readPartition(replicas, partition, params, limits, () => {}, false);
  return { bytes: read.info?.slice?.byteLength ?? 0, urgent: isUrgent(read) };
}

/**
 * Whether repeating a successful read is pointless until the partition changes. A partition that returned nothing
 * because of a throttle or a byte limit is not up to date. The preferred replica can change without a notification.
 */
function isUpToDate(
  { partition, source, changeCount, info }: PartitionRead,
  params: FetchParams,
): boolean {
  return params.preferredReplica === null && source!.changeCount === changeCount &&
    partition.fetchOffset >= source!.upperOffset(params.isolation) && partition.knowsOffsets(info!);
}

/** The answer must not wait, be there records or not. */
function isUrgent({ partition, info, preferredReplica }: PartitionRead): boolean {
  return info === null || info.divergingEpoch !== null || info.slice?.continues === true ||
    preferredReplica >= 0 || info.highWatermark > partition.knownWatermark;
}

function readPartition(
  replicas: ReplicaManager,
  wanted: FetchPartition,
  params: FetchParams,
  limits: Pick<ReadOptions, "bytesMax" | "minOneBatch">,
  report: ReportError,
  hasArrived: boolean,
): PartitionRead {
  try {
    const partition = replicas.require(wanted.topic!, wanted.index);
    requireSameTopic(partition, wanted);
    if (params.replicaId >= 0) requireFollower(partition, wanted, params.replicaId);
    else partition.requireInTouch();
    const { fetchOffset } = wanted;
    const { changeCount } = partition;
    const preferredReplica = params.preferredReplica?.(partition, fetchOffset) ??
      NO_PREFERRED_REPLICA;
    const info = partition.read({
      offset: fetchOffset,
      ...(preferredReplica >= 0 || isHeld(partition, params) ? NOTHING : limits),
      isolation: params.isolation,
      currentLeaderEpoch: wanted.currentLeaderEpoch,
      lastFetchedEpoch: wanted.lastFetchedEpoch,
      leaderOnly: params.leaderOnly,
    });
    // One whose log went another way has less than it says (KAFKA-13141).
    if (hasArrived && params.replicaId >= 0 && info.divergingEpoch === null) {
      partition.followerFetched(params.replicaId, {
        offset: fetchOffset,
        logStartOffset: wanted.followerStartOffset,
        brokerEpoch: params.replicaEpoch,
      });
    }
    const errorCode = ErrorCode.NONE;
    return { partition: wanted, errorCode, info, source: partition, changeCount, preferredReplica };
  } catch (error) {
    if (!(error instanceof KafkaError)) report(error, wanted.topic!);
    const preferredReplica = NO_PREFERRED_REPLICA;
    return {
      partition: wanted,
      errorCode: codeOf(error),
      info: null,
      source: null,
      changeCount: 0,
      preferredReplica,
    };
  }
}

function isHeld(partition: Partition, { throttle, replicaId }: FetchParams): boolean {
  return throttle !== null &&
    throttle.holds(partition, partition.image!.isr.includes(replicaId));
}

/** A topic may have been deleted and made anew since the client or its session learned its id. */
function requireSameTopic(partition: Partition, { topicId }: FetchPartition): void {
  if (topicId === ZERO_UUID || topicId === partition.topicId) return;
  throw new KafkaError("INCONSISTENT_TOPIC_ID");
}

/** A follower must be among the partition's replicas, and is never the leader itself. */
function requireFollower(partition: Partition, wanted: FetchPartition, replicaId: number): void {
  const { currentLeaderEpoch } = wanted;
  partition.requireServing(currentLeaderEpoch, true);
  const isFollower = replicaId !== partition.leaderId &&
    partition.image?.replicas.includes(replicaId) === true;
  if (isFollower) return;
  throw new KafkaError(
    currentLeaderEpoch === -1 ? "NOT_LEADER_OR_FOLLOWER" : "UNKNOWN_LEADER_EPOCH",
  );
}
