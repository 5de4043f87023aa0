/**
 * Reads the partitions of a fetch in order, within the per-partition and per-response size limits
 * (KIP-74).
 */
import type { Steps } from "../../lib/async/steps.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { Partition } from "../../cluster/replicas/partition.ts";
import type {
  Isolation,
  PurgeNotice,
  ReadInfo,
  ReadOptions,
} from "../../cluster/replicas/partition_reading.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { ReplicationThrottle } from "../../cluster/replication/replication_throttle.ts";
import type { DiskClient } from "../../storage/segment/disk_loads.ts";
import { type FetchLoads, LoadBudget, type LoadPass } from "./fetch_loads.ts";
import type { FetchPartition } from "./fetch_partition.ts";
import { NO_PREFERRED_REPLICA } from "./replica_selector.ts";
import type { IdlePartitions } from "./cursors.ts";

/** The read limits for a client that is redirected to another replica or is throttled. */
const EMPTY_READ_LIMITS = { bytesMax: 0, minOneBatch: false };

export interface FetchParams {
  /** The follower's broker ID, or -1 for a consumer. */
  readonly replicaId: number;
  /** The follower's broker epoch, or -1. */
  readonly replicaEpoch: number;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolation: Isolation;
  readonly leaderOnly: boolean;
  readonly loads: FetchLoads;
  readonly client: DiskClient;
  /** The replication throttle. Null for consumers, or if no throttle is set. */
  readonly throttle: ReplicationThrottle | null;
  /** Returns a consumer's preferred read replica, or -1. Null if no replica selector applies. */
  readonly preferredReplica: ((partition: Partition, offset: number) => number) | null;
}

/** The result of reading one partition. */
export interface PartitionRead {
  readonly partition: FetchPartition;
  readonly errorCode: number;
  /** Null if the read failed. */
  readonly info: ReadInfo | null;
  /** The partition that was read, or null if the read failed. */
  readonly source: Partition | null;
  /** The source's `changeCount` at the time of the read. */
  readonly changeCount: number;
  /** The preferred read replica, or -1. */
  readonly preferredReplica: number;
  readonly purgeNotice?: PurgeNotice;
  /** Whether the follower must fsync the records before it acknowledges them. */
  readonly requestsSync?: boolean;
  /** Whether the follower may report the partition as one whose leader can be replaced early. */
  readonly isMovable?: boolean;
}

export interface FetchReads {
  readonly reads: PartitionRead[];
  readonly bytes: number;
  /**
   * Whether to respond immediately, for example because of an error, a diverging epoch or more
   * available records.
   */
  readonly urgent: boolean;
  /** Has the loads of partitions that returned no records because those are not cached. */
  readonly budget: LoadBudget;
  /** Whether a partition returned no records because they are being read from the object store. */
  readonly isRemotePending: boolean;
}

/** Reports unexpected errors, which a client cannot cause. */
export type ReportError = (error: unknown, topic: string) => void;

export interface ReadContext {
  /** Whether this is the request's first read. Only then are a follower's fetch offsets current. */
  readonly isFirstRead?: boolean;
  /** Null if the fetch has no cursors. */
  readonly idle?: IdlePartitions | null;
  /** Whether reading has taken so long that the response must be sent without further records. */
  readonly isOverdue?: () => boolean;
}

/** The state of one pass over the partitions. */
interface ReadPass extends LoadPass {
  readonly report: ReportError;
  readonly isFirstRead: boolean;
}

/** Reads the partitions of a fetch in order. An incremental fetch that is overdue omits the remaining ones. */
export function* readPartitions(
  replicas: ReplicaManager,
  partitions: readonly FetchPartition[],
  params: FetchParams,
  report: ReportError,
  { isFirstRead = false, idle = null, isOverdue }: ReadContext = {},
): Steps<FetchReads> {
  const reads: PartitionRead[] = [];
  let remainingBytes = params.maxBytes;
  let bytes = 0;
  let urgent = false;
  let isRemotePending = false;
  const budget = new LoadBudget(params.maxBytes);
  const pass: ReadPass = { report, isFirstRead, budget, client: params.client, isProbe: false };
  for (let i = 0; i < partitions.length; i++) {
    const partition = partitions[i];
    if (reads.length > 0) {
      yield;
      if (isOverdue?.()) {
        if (idle !== null) {
          for (const read of reads) idle.cursors.moveToEnd(read.partition);
          return { reads, bytes, urgent: true, budget, isRemotePending };
        }
        // A full response must list every partition, but reading no records is cheap.
        if (bytes > 0) remainingBytes = 0;
      }
    }
    const bytesMax = Math.min(partition.bytesMax, remainingBytes);
    const limits = { bytesMax, minOneBatch: bytes === 0 };
    const read = readPartition(replicas, partition, params, limits, pass);
    const length = read.info?.slice?.byteLength ?? 0;
    bytes += length;
    remainingBytes = Math.max(0, remainingBytes - length);
    if (read.info?.isRemotePending) isRemotePending = true;
    if (isUrgent(read)) urgent = true;
    else if (isFirstRead && idle !== null && isAtEnd(read, params)) idle.add(read, params);
    reads.push(read);
  }
  return { reads, bytes, urgent, budget, isRemotePending };
}

/** Checks what one partition has for a waiting fetch. Errors are reported by the read that follows the wait. */
export function probePartition(
  replicas: ReplicaManager,
  partition: FetchPartition,
  params: FetchParams,
  budget: LoadBudget,
): Pick<FetchReads, "bytes" | "urgent"> {
  const limits = { bytesMax: Math.min(partition.bytesMax, params.maxBytes), minOneBatch: true };
  const { client } = params;
  const pass = { report: () => {}, isFirstRead: false, budget, client, isProbe: true };
  const read = readPartition(replicas, partition, params, limits, pass);
  return { bytes: read.info?.slice?.byteLength ?? 0, urgent: isUrgent(read) };
}

/**
 * Whether repeating a successful read is pointless until the partition changes. A partition that returned nothing
 * because of a throttle or a byte limit is not at its end. The preferred replica can change without a notification.
 */
function isAtEnd(
  { partition, source, changeCount, info }: PartitionRead,
  params: FetchParams,
): boolean {
  return params.preferredReplica === null && source!.changeCount === changeCount &&
    !info!.isRemotePending && partition.fetchOffset >= source!.upperOffset(params.isolation);
}

/** Whether to respond immediately, even without records. */
function isUrgent({ partition, info, preferredReplica }: PartitionRead): boolean {
  return info === null || info.divergingEpoch !== null || info.slice?.hasMore === true ||
    preferredReplica >= 0 || info.highWatermark > partition.knownWatermark;
}

function readPartition(
  replicas: ReplicaManager,
  requested: FetchPartition,
  params: FetchParams,
  limits: Pick<ReadOptions, "bytesMax" | "minOneBatch">,
  pass: ReadPass,
): PartitionRead {
  const { report, isFirstRead } = pass;
  try {
    const partition = replicas.require(requested.topic!, requested.index);
    requireSameTopic(partition, requested);
    if (params.replicaId >= 0) requireFollower(partition, requested, params.replicaId);
    else partition.requireNotIsolated();
    const { fetchOffset } = requested;
    const { changeCount } = partition;
    const preferredReplica = params.preferredReplica?.(partition, fetchOffset) ??
      NO_PREFERRED_REPLICA;
    const isWithheld = preferredReplica >= 0 || isThrottled(partition, params);
    const { bytesMax, minOneBatch } = isWithheld ? EMPTY_READ_LIMITS : limits;
    const options: ReadOptions = {
      offset: fetchOffset,
      bytesMax,
      minOneBatch,
      isolation: params.isolation,
      currentLeaderEpoch: requested.currentLeaderEpoch,
      lastFetchedEpoch: requested.lastFetchedEpoch,
      leaderOnly: params.leaderOnly,
    };
    const loadBytes = Math.min(requested.bytesMax, params.maxBytes);
    const readsNoFile = (bytesMax === 0 && !minOneBatch) ||
      fetchOffset >= partition.upperOffset(params.isolation);
    const info = readsNoFile
      ? partition.read(options)
      : params.loads.read(partition, options, loadBytes, pass);
    if (isFirstRead && info.slice !== null && needsVerifying(partition, fetchOffset, params)) {
      partition.log.verify(info.slice);
    }
    // A diverged follower does not have the leader's records up to its fetch offset (KAFKA-13141).
    if (isFirstRead && params.replicaId >= 0 && info.divergingEpoch === null) {
      partition.followerFetched(params.replicaId, {
        offset: fetchOffset,
        logStartOffset: requested.followerStartOffset,
        brokerEpoch: params.replicaEpoch,
      });
    }
    const isReplicating = params.replicaId >= 0 && info.slice !== null;
    return {
      partition: requested,
      errorCode: ErrorCode.NONE,
      info,
      source: partition,
      changeCount,
      preferredReplica,
      purgeNotice: isReplicating ? partition.purgeNotice(params.replicaId, fetchOffset) : undefined,
      requestsSync: isReplicating && partition.requestsSyncFrom(params.replicaId, fetchOffset),
      isMovable: isReplicating && partition.offerMove(),
    };
  } catch (error) {
    if (!(error instanceof KafkaError)) report(error, requested.topic!);
    return {
      partition: requested,
      errorCode: codeOf(error),
      info: null,
      source: null,
      changeCount: 0,
      preferredReplica: NO_PREFERRED_REPLICA,
    };
  }
}

/**
 * Whether a read gives up zero-copy's savings to find corruption: for a follower that is catching up
 * or may have rejected these records, and for internal topics, which services replay.
 */
function needsVerifying(partition: Partition, offset: number, { replicaId }: FetchParams): boolean {
  if (replicaId < 0) return partition.topic.startsWith("_");
  return partition.follower(replicaId)?.sentOffset === offset ||
    !partition.image!.isr.includes(replicaId);
}

function isThrottled(partition: Partition, { throttle, replicaId }: FetchParams): boolean {
  return throttle !== null &&
    throttle.shouldThrottle(partition, replicaId, partition.image!.isr.includes(replicaId));
}

/**
 * The topic may have been deleted and re-created since the client or its session learned the ID.
 */
function requireSameTopic(partition: Partition, { topicId }: FetchPartition): void {
  if (topicId === ZERO_UUID || topicId === partition.topicId) return;
  throw new KafkaError("INCONSISTENT_TOPIC_ID");
}

/** A follower must be a replica of the partition other than the leader. */
function requireFollower(partition: Partition, requested: FetchPartition, replicaId: number): void {
  const { currentLeaderEpoch } = requested;
  partition.requireServing(currentLeaderEpoch, true);
  const isFollower = replicaId !== partition.leaderId &&
    partition.image?.replicas.includes(replicaId) === true;
  if (isFollower) return;
  throw new KafkaError(
    currentLeaderEpoch === -1 ? "NOT_LEADER_OR_FOLLOWER" : "UNKNOWN_LEADER_EPOCH",
  );
}
