/**
 * API 2, ListOffsets: looks up offsets by timestamp (KIP-33, KIP-320, KIP-734, KIP-1005, KIP-1023).
 */
import type { ImportedRange } from "../../cluster/replicas/imported_log.ts";
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { Isolation } from "../../cluster/replicas/partition_reading.ts";
import { RemotePendingError } from "../../cluster/replicas/partition_tier.ts";
import { epochAt } from "../../storage/log/leader_epoch_cache.ts";
import { isInternalTopic } from "../../storage/topic_partition.ts";
import { awaitWithTimeout, type Clock } from "../../lib/async/clock.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  ListOffsets,
  type ListOffsetsRequest,
  type ListOffsetsResponse,
} from "../../protocol/messages/02_list_offsets.ts";
import {
  attempt,
  type NonblockingRead,
  UncachedError,
} from "../../storage/segment/nonblocking_read.ts";
import type { BatchSearch } from "../../storage/segment/segment_scan.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { nonblockingSearch, SearchPendingError } from "./shared/batch_search.ts";
import { isUnknownPartition } from "./shared/unknown_partition.ts";

/** Special timestamps. `VERSION_OF_TIMESTAMP` has the first version that supports each. */
const Timestamp = {
  LATEST: -1,
  EARLIEST: -2,
  MAX_TIMESTAMP: -3,
  EARLIEST_LOCAL: -4,
  LATEST_TIERED: -5,
  EARLIEST_PENDING_UPLOAD: -6,
} as const;

const VERSION_OF_TIMESTAMP: ReadonlyMap<number, number> = new Map([
  [Timestamp.LATEST, 1],
  [Timestamp.EARLIEST, 1],
  [Timestamp.MAX_TIMESTAMP, 7],
  [Timestamp.EARLIEST_LOCAL, 8],
  [Timestamp.LATEST_TIERED, 9],
  [Timestamp.EARLIEST_PENDING_UPLOAD, 11],
]);

const CONSUMER_REPLICA_ID = -1;
const DEBUGGING_REPLICA_ID = -2;

/** How long the lookup of the log start offset waits for a slow object store. */
const MANIFEST_WAIT_MS_MAX = 1000;

const LEADER_EPOCH_VERSION = 4;
/** The first version whose clients understand OFFSET_NOT_AVAILABLE. */
const OFFSET_NOT_AVAILABLE_VERSION = 5;

type RequestedPartition = ListOffsetsRequest["topics"][number]["partitions"][number];
type PartitionResponse = NonNullable<
  NonNullable<ListOffsetsResponse["topics"]>[number]["partitions"]
>[number];

interface TimestampAndOffset {
  readonly timestamp: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

const NOT_FOUND: TimestampAndOffset = { timestamp: -1, offset: -1, leaderEpoch: -1 };

/** Returns the isolation that limits which offsets the caller may see. */
function isolationOf({ replicaId, isolationLevel }: ListOffsetsRequest): Isolation {
  if (replicaId !== CONSUMER_REPLICA_ID) return "logEnd";
  return isolationLevel === 1 ? "committed" : "highWatermark";
}

/** The state of one partition's lookup, which is repeated after each wait for the disk or a thread. */
interface Lookup {
  read?: NonblockingRead;
  readonly search: BatchSearch;
  readonly clock: Clock;
  /** Whether the lookup of the log start offset has waited for the manifest. */
  hasWaited?: boolean;
}

/** Throws `UncachedError`, `SearchPendingError` or `RemotePendingError` instead of waiting. */
function find(
  partition: Partition,
  requested: RequestedPartition,
  request: ListOffsetsRequest,
  lookup: Lookup,
): TimestampAndOffset {
  const { timestamp, currentLeaderEpoch } = requested;
  partition.requireServing(currentLeaderEpoch, request.replicaId !== DEBUGGING_REPLICA_ID);
  if (request.replicaId < 0) partition.requireNotIsolated();
  const isolation = isolationOf(request);
  const { log, imported } = partition;
  if (imported !== null && request.replicaId < 0) {
    const read = lookup.read ??= log.newRead();
    return attempt(read, () => findImported(imported.range(), timestamp, lookup.search));
  }
  const requireCurrentWatermark = () => {
    const lags = isolation !== "logEnd" && partition.isWatermarkLagging;
    if (lags) throw new KafkaError("OFFSET_NOT_AVAILABLE");
  };
  switch (timestamp) {
    case Timestamp.LATEST:
      requireCurrentWatermark();
      return {
        timestamp: -1,
        offset: partition.upperOffset(isolation),
        leaderEpoch: partition.leaderEpoch,
      };
    case Timestamp.EARLIEST:
      if (request.replicaId < 0 && log.logStartOffset < log.localStartOffset) {
        requireStoredStart(partition, lookup);
      }
      return withEpoch(partition, log.logStartOffset);
    case Timestamp.EARLIEST_LOCAL:
      return withEpoch(partition, log.localStartOffset);
    case Timestamp.LATEST_TIERED:
    case Timestamp.EARLIEST_PENDING_UPLOAD: {
      // Internal topics are copied to the store, but not tiered.
      const isTiered = log.config.remote !== null && !isInternalTopic(partition.topic);
      if (!isTiered || partition.tier === null) return NOT_FOUND;
      const end = partition.tier.tieredEndOffset();
      const offset = timestamp === Timestamp.LATEST_TIERED
        ? end - 1
        : Math.max(end, log.logStartOffset);
      const isReadable = offset >= 0 && offset < partition.upperOffset(isolation);
      return isReadable ? withEpoch(partition, offset) : NOT_FOUND;
    }
  }
  if (!log.isInUse) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
  const found = attempt(
    lookup.read ??= log.newRead(),
    () => findByTime(partition, timestamp, lookup.search),
  );
  if (found !== null && found.offset < partition.upperOffset(isolation)) return found;
  requireCurrentWatermark();
  return NOT_FOUND;
}

/**
 * After a crash, the start of a tiered log may be too low until the manifest is read. The lookup
 * waits for that once, and then returns what it knows.
 */
function requireStoredStart({ tier }: Partition, lookup: Lookup): void {
  try {
    if (!lookup.hasWaited) tier?.tieredEndOffset();
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    if (!(error instanceof RemotePendingError)) return;
    lookup.hasWaited = true;
    throw new RemotePendingError(awaitWithTimeout(lookup.clock, MANIFEST_WAIT_MS_MAX, error.done));
  }
}

/**
 * Every offset has the source's leader epoch, like the batches. librdkafka orders positions by epoch
 * first, so it would commit no further offset after one with this cluster's higher epoch.
 */
function findImported(
  range: ImportedRange,
  timestamp: number,
  search: BatchSearch,
): TimestampAndOffset {
  const { startOffset, endOffset } = range;
  const at = (offset: number) => ({ timestamp: -1, offset, leaderEpoch: range.epochAt(offset) });
  switch (timestamp) {
    case Timestamp.LATEST:
    case Timestamp.EARLIEST_LOCAL:
      return at(endOffset);
    case Timestamp.EARLIEST:
      return at(startOffset);
    case Timestamp.LATEST_TIERED:
      return endOffset > startOffset ? at(endOffset - 1) : NOT_FOUND;
    case Timestamp.EARLIEST_PENDING_UPLOAD:
      return NOT_FOUND;
    case Timestamp.MAX_TIMESTAMP:
      return range.findMaxTimestamp(search) ?? NOT_FOUND;
    default:
      return range.findByTimestamp(timestamp, search) ?? NOT_FOUND;
  }
}

function withEpoch({ log }: Partition, offset: number): TimestampAndOffset {
  return { timestamp: -1, offset, leaderEpoch: epochAt(log.leaderEpochs.all, offset) };
}

/** Searches both tiers. The remote records are the earlier ones. */
function findByTime(
  { log, tier }: Partition,
  timestamp: number,
  search: BatchSearch,
): TimestampAndOffset | null {
  if (timestamp !== Timestamp.MAX_TIMESTAMP) {
    return tier?.findByTimestamp(timestamp, search) ?? log.findByTimestamp(timestamp, search);
  }
  const local = log.findMaxTimestamp(search);
  const remoteMax = tier?.maxTimestamp() ?? -1;
  if (remoteMax < Math.max(0, local?.timestamp ?? 0)) return local;
  return tier!.findByTimestamp(remoteMax, search) ?? local;
}

function failed(partitionIndex: number, errorCode: number): PartitionResponse {
  return { partitionIndex, errorCode, timestamp: -1, offset: -1 };
}

function listOffset(
  topic: string,
  requested: RequestedPartition,
  request: ListOffsetsRequest,
  context: RequestContext,
  lookup: Lookup = { search: nonblockingSearch(context.services), clock: context.services.clock },
): PartitionResponse | Promise<PartitionResponse> {
  const { services, version } = context;
  const { partitionIndex, timestamp } = requested;
  const minVersion = VERSION_OF_TIMESTAMP.get(timestamp) ?? Infinity;
  if (timestamp < 0 && version < minVersion) {
    return failed(partitionIndex, ErrorCode.UNSUPPORTED_VERSION);
  }
  if (isUnknownPartition(services, topic, partitionIndex)) {
    return failed(partitionIndex, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  }
  try {
    const found = find(
      services.replicas.require(topic, partitionIndex),
      requested,
      request,
      lookup,
    );
    const { offset, leaderEpoch } = found;
    const result = { partitionIndex, timestamp: found.timestamp, offset };
    return version >= LEADER_EPOCH_VERSION ? { ...result, leaderEpoch } : result;
  } catch (error) {
    const retry = () => listOffset(topic, requested, request, context, lookup);
    if (error instanceof UncachedError) return error.load().then(retry);
    if (error instanceof SearchPendingError || error instanceof RemotePendingError) {
      return error.done.then(retry);
    }
    if (!(error instanceof KafkaError)) {
      services.logger.error("failed to look up offset", { topic, error: String(error) });
    }
    const isOldClient = version < OFFSET_NOT_AVAILABLE_VERSION &&
      codeOf(error) === ErrorCode.OFFSET_NOT_AVAILABLE;
    return failed(partitionIndex, isOldClient ? ErrorCode.LEADER_NOT_AVAILABLE : codeOf(error));
  }
}

/**
 * Groups the requested partitions by topic and index. A duplicate partition maps to null, and gets
 * a single error.
 */
function* deduplicate(
  { topics }: ListOffsetsRequest,
): Steps<Map<string, Map<number, RequestedPartition | null>>> {
  const entries = new Map<string, Map<number, RequestedPartition | null>>();
  for (const { name, partitions } of topics) {
    if (partitions.length === 0) continue;
    let byIndex = entries.get(name);
    if (byIndex === undefined) entries.set(name, byIndex = new Map());
    for (const requested of partitions) {
      const { partitionIndex } = requested;
      byIndex.set(partitionIndex, byIndex.has(partitionIndex) ? null : requested);
      yield;
    }
  }
  return entries;
}

/** Partitions that wait for the disk get their results later, and add a promise to `loading`. */
function* buildResponse(
  request: ListOffsetsRequest,
  context: RequestContext,
  loading: Promise<unknown>[],
): Steps<ListOffsetsResponse> {
  const topics: { name: string; partitions: PartitionResponse[] }[] = [];
  for (const [name, entries] of yield* deduplicate(request)) {
    const partitions: PartitionResponse[] = [];
    for (const [partitionIndex, requested] of entries) {
      const result = requested === null
        ? failed(partitionIndex, ErrorCode.INVALID_REQUEST)
        : listOffset(name, requested, request, context);
      if (result instanceof Promise) {
        const at = partitions.push(failed(partitionIndex, ErrorCode.REQUEST_TIMED_OUT)) - 1;
        loading.push(result.then((loaded) => partitions[at] = loaded));
      } else partitions.push(result);
      yield;
    }
    topics.push({ name, partitions });
  }
  return { topics };
}

/** Returns the response once its lookups are complete. Those that time out keep their error. */
async function afterLoads(
  building: ListOffsetsResponse | Promise<ListOffsetsResponse>,
  loading: readonly Promise<unknown>[],
  { timeoutMs }: ListOffsetsRequest,
  { services: { clock, config } }: RequestContext,
): Promise<ListOffsetsResponse> {
  const response = await building;
  if (loading.length === 0) return response;
  const { promise: timedOut, resolve } = Promise.withResolvers<void>();
  // Requests before version 10 have no timeout.
  const defaultMs = config.number("remote.list.offsets.request.timeout.ms");
  const timer = clock.schedule(timeoutMs > 0 ? timeoutMs : defaultMs, resolve);
  await Promise.race([Promise.all(loading), timedOut]);
  timer.cancel();
  return response;
}

export const listOffsets = apiHandler({
  api: ListOffsets,
  handle(request, context) {
    const { isolationLevel, topics: requestedTopics } = request;
    if (requestedTopics.length > 0 && isolationLevel !== 0 && isolationLevel !== 1) {
      throw new KafkaError("UNKNOWN_SERVER_ERROR", `Unknown isolation level ${isolationLevel}`);
    }
    const loading: Promise<unknown>[] = [];
    const response = inSteps(context, buildResponse(request, context, loading));
    if (!(response instanceof Promise) && loading.length === 0) return response;
    return afterLoads(response, loading, request, context);
  },
  failed({ code }, request) {
    const topics = request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => failed(partitionIndex, code)),
    }));
    return { topics };
  },
});
