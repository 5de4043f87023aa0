/** API 1, Fetch: reads records for consumers and followers (KIP-74, KIP-227, KIP-320, KIP-951). */
import type { Isolation } from "../../cluster/replicas/partition_reading.ts";
import { REPAIR_REPLICA_ID } from "../../cluster/repair/replica_copies.ts";
import { topicNameOf } from "../../cluster/image/metadata_image.ts";
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import { encodeInSteps } from "../../protocol/codec/codec.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch, type FetchRequest, type FetchResponse } from "../../protocol/messages/01_fetch.ts";
import type { Message } from "../../protocol/schema/schema.ts";
import { Access } from "../authorization/access.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import {
  type ClassifiedPartitions,
  classifyPartitions,
  failedPartition,
  mayKeepSession,
  mayReplicate,
  NO_RECORDS,
} from "../fetch/fetch_authorization.ts";
import type { FetchPartition, PartitionData } from "../fetch/fetch_partition.ts";
import {
  type FetchContext,
  type FetchResult,
  sessionlessContext,
} from "../fetch/fetch_sessions.ts";
import { countReads, countSent, countThrottled } from "../fetch/fetch_traffic.ts";
import { waitForLoads } from "../fetch/load_wait.ts";
import { decryptReads } from "../fetch/decrypt_reads.ts";
import type { ReadCache } from "../fetch/read_cache.ts";
import {
  type FetchParams,
  type FetchReads,
  type PartitionRead,
  readPartitions,
  type ReportError,
} from "../fetch/read_partitions.ts";
import { fetchForRepair } from "../fetch/repair_fetch.ts";
import { preferredReplica, RACK_AWARE_SELECTOR } from "../fetch/replica_selector.ts";
import type { IdlePartitions } from "../fetch/session_partitions.ts";
import { inSteps, inStepsIfLarge } from "../dispatch/incremental.ts";
import { LeaderHints } from "./shared/leader_hints.ts";
import { messageBytes } from "../network/response.ts";
import { fetchMetadata } from "./shared/quorum_handler.ts";

/** The first version whose clients understand KAFKA_STORAGE_ERROR. */
const STORAGE_ERROR_VERSION = 6;
/** From this version on, a top-level error is not repeated for each partition. */
const TOP_LEVEL_ERROR_VERSION = 13;
/** The first version in which consumers may fetch from followers (KIP-392). */
const FOLLOWER_FETCH_VERSION = 11;
const REPLICA_STATE_VERSION = 15;
const LEADER_HINTS_VERSION = 16;
const SNAPSHOT_ID_VERSION = 12;

const CONSUMER_REPLICA_ID = -1;

/** The replica ID of a future replica, which moves between the log directories of one broker. */
const FUTURE_LOCAL_REPLICA_ID = -3;

/** The follower did not send its broker epoch. */
const NO_BROKER_EPOCH = -1;

/**
 * How long the reads of a follower's fetch may take, in milliseconds. Writes to other partitions and the liveness
 * checks on the same connection wait for the response.
 */
const REPLICA_READ_MS_MAX = 200;

function replicaIdOf(request: FetchRequest, version: number): number {
  return version < REPLICA_STATE_VERSION ? request.replicaId : request.replicaState.replicaId;
}

function replicaEpochOf({ replicaState }: FetchRequest, version: number): number {
  return version < REPLICA_STATE_VERSION ? NO_BROKER_EPOCH : replicaState.replicaEpoch;
}

function isolationOf(request: FetchRequest, replicaId: number): Isolation {
  const { isolationLevel } = request;
  if (isolationLevel !== 0 && isolationLevel !== 1) {
    throw new KafkaError("UNKNOWN_SERVER_ERROR", `Unknown isolation level ${isolationLevel}`);
  }
  if (replicaId >= 0 || replicaId === FUTURE_LOCAL_REPLICA_ID) return "logEnd";
  return isolationLevel === 1 ? "committed" : "highWatermark";
}

function toFetchParams(
  request: FetchRequest,
  context: RequestContext,
  cache: ReadCache | null,
): FetchParams {
  const { version, services, throttle } = context;
  const { replicas } = services;
  const replicaId = replicaIdOf(request, version);
  const maxBytes = Math.min(
    request.maxBytes,
    services.config.number("fetch.max.bytes"),
    replicaId >= 0 ? Infinity : throttle?.fetchBytesMax ?? Infinity,
  );
  const isConsumer = replicaId < 0 && replicaId !== FUTURE_LOCAL_REPLICA_ID;
  return {
    replicaId,
    replicaEpoch: replicaEpochOf(request, version),
    maxWaitMs: request.maxWaitMs,
    minBytes: Math.min(request.minBytes, maxBytes),
    maxBytes,
    isolation: isolationOf(request, replicaId),
    leaderOnly: replicaId >= 0 || (isConsumer && version < FOLLOWER_FETCH_VERSION),
    loads: services.waitingFetches.loads,
    client: context.client,
    throttle: replicaId >= 0 && replicas.leaderThrottle.isActive ? replicas.leaderThrottle : null,
    preferredReplica: isConsumer ? createReplicaSelector(request, context) : null,
    cache,
  };
}

/**
 * Returns the selector of the consumer's preferred read replica, or null if this broker always
 * serves the fetch.
 */
function createReplicaSelector(
  { rackId: rack }: FetchRequest,
  { services, client: { listener } }: RequestContext,
): FetchParams["preferredReplica"] {
  if (rack === "") return null;
  if (services.config.text("replica.selector.class") !== RACK_AWARE_SELECTOR) return null;
  return (partition, offset) =>
    preferredReplica(partition, offset, { rack, listener }, services.image);
}

/**
 * Reads the partitions, and waits for data if there is too little. Returns null after a wait, because the
 * partitions must then be read again.
 */
async function readOrWait(
  partitions: readonly FetchPartition[],
  idle: IdlePartitions | null,
  params: FetchParams,
  context: RequestContext,
): Promise<FetchReads | null> {
  const { services: { waitingFetches, counts, config }, client } = context;
  const mayWait = params.maxWaitMs > 0;
  const reading = readInSteps(partitions, idle, params, context, true);
  let wait = mayWait && reading instanceof Promise
    ? waitingFetches.start(params, idle, client)
    : null;
  try {
    const first = reading instanceof Promise ? await reading : reading;
    countReads(first.reads, counts.topics);
    if (first.isRemotePending && !first.urgent) {
      // As in Kafka, this wait replaces the client's. Records of other partitions do not wait.
      if (first.bytes > 0) return first;
      wait?.complete();
      const maxWaitMs = config.number("remote.fetch.max.wait.ms");
      wait = waitingFetches.start({ ...params, maxWaitMs, minBytes: 1 }, idle, client);
    } else if (!mayWait || first.urgent || first.bytes >= params.minBytes) return first;
    wait ??= waitingFetches.start(params, idle, client);
    wait.watch(first);
    await wait.completed;
    return null;
  } finally {
    wait?.complete();
  }
}

function readInSteps(
  partitions: readonly FetchPartition[],
  idle: IdlePartitions | null,
  params: FetchParams,
  context: RequestContext,
  isFirstRead: boolean,
): FetchReads | Promise<FetchReads> {
  const { replicas, logger, counts, clock } = context.services;
  const report: ReportError = (error, topic) => {
    counts.topics.of(topic).recordFetchFailure();
    logger.error("fetch failed", { error: String(error) });
  };
  let deadlineMs: number | undefined;
  const isOverdue = () => {
    if (params.replicaId < 0) return false;
    const nowMs = clock.monotonic();
    return nowMs > (deadlineMs ??= nowMs + REPLICA_READ_MS_MAX);
  };
  const steps = readPartitions(replicas, partitions, params, report, {
    isFirstRead,
    idle,
    isOverdue,
  });
  return inSteps(context, steps);
}

/** Reads the partitions of a fetch. Adds partitions that became active meanwhile, but are unreadable, to `failed`. */
async function read(
  { readable, failed }: ClassifiedPartitions,
  idle: IdlePartitions | null,
  params: FetchParams,
  context: RequestContext,
): Promise<FetchReads> {
  const first = await readOrWait(readable, idle, params, context);
  if (first?.budget.loads.length === 0) return first;
  const failedCount = failed.length;
  const again = () => {
    failed.length = failedCount;
    return readAgain({ readable, failed }, idle, params, context);
  };
  const reads = first ?? await again();
  // A follower gets uncached records with a later response, so its other partitions are not delayed.
  if (reads.budget.loads.length === 0 || params.replicaId >= 0) return reads;
  return await waitForLoads(reads, again, idle, params, context);
}

/** Reads the partitions after a wait, including those that are no longer idle. */
function readAgain(
  { readable, failed }: Pick<ClassifiedPartitions, "readable" | "failed">,
  idle: IdlePartitions | null,
  params: FetchParams,
  context: RequestContext,
): FetchReads | Promise<FetchReads> {
  let partitions = readable;
  if (idle !== null) {
    const activated = runToCompletion(
      classifyPartitions(idle.activated, context, params.replicaId >= 0),
    );
    for (const result of activated.failed) failed.push(result);
    partitions = readable.filter((each) => !idle.has(each) && !idle.activated.has(each))
      .concat(activated.readable).sort((a, b) => a.rank - b.rank);
  }
  const { throttle } = context;
  const readAll = () => readInSteps(partitions, idle, params, context, false);
  return throttle === null ? readAll() : throttle.measure(readAll);
}

/** The values that affect the read of every partition, apart from the state of the partition itself. */
function readConditions(request: FetchRequest, context: RequestContext): unknown[] {
  const { services, client, version } = context;
  return [
    version,
    replicaIdOf(request, version),
    replicaEpochOf(request, version),
    request.isolationLevel,
    request.rackId,
    client.principal,
    client.host,
    services.authorizer?.acls.version,
  ];
}

function partitionData(
  { partition, errorCode, info, preferredReplica, purgeNotice }: PartitionRead,
  params: FetchParams,
  hints: LeaderHints,
  version: number,
): PartitionData {
  const { index } = partition;
  if (info !== null) {
    const withAborted = params.isolation === "committed" && !info.tooLarge &&
      info.divergingEpoch === null;
    return {
      partitionIndex: index,
      highWatermark: info.highWatermark,
      lastStableOffset: info.lastStableOffset,
      logStartOffset: info.logStartOffset,
      divergingEpoch: info.divergingEpoch ?? undefined,
      snapshotId: version >= SNAPSHOT_ID_VERSION ? purgeNotice : undefined,
      abortedTransactions: withAborted ? info.abortedTransactions : null,
      preferredReadReplica: preferredReplica,
      records: info.slice ?? NO_RECORDS,
    };
  }
  const responseCode =
    errorCode === ErrorCode.KAFKA_STORAGE_ERROR && version < STORAGE_ERROR_VERSION
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : errorCode;
  const hasLeaderChanged = errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER ||
    errorCode === ErrorCode.FENCED_LEADER_EPOCH;
  const currentLeader = hasLeaderChanged && version >= LEADER_HINTS_VERSION
    ? hints.leaderOf(partition.topic!, index)
    : undefined;
  return { ...failedPartition(index, responseCode), abortedTransactions: null, currentLeader };
}

/** Like `messageBytes`, for the response to a large request. */
function* responseBytesInSteps(response: FetchResponse, version: number): Steps<number> {
  const writer = new Writer();
  writer.int32(0);
  yield* encodeInSteps(Fetch.response, version, response, writer);
  return writer.pos + writer.slotBytes;
}

function resultOf(
  read: PartitionRead,
  params: FetchParams,
  hints: LeaderHints,
  version: number,
): FetchResult {
  const { partition } = read;
  const cached = partition.cached?.read === read ? partition.cached : null;
  if (cached?.result) return cached.result;
  const result = { partition, data: partitionData(read, params, hints, version) };
  if (cached !== null) cached.result = result;
  return result;
}

function resolveSession(
  request: FetchRequest,
  context: RequestContext,
  isFollower: boolean,
): FetchContext | Promise<FetchContext> {
  const { services, version, client } = context;
  return inStepsIfLarge(
    context,
    services.fetchSessions.newContext(
      request,
      version,
      { principal: client.principal, isFollower },
      (topicId) => topicNameOf(services.image, topicId),
      readConditions(request, context),
    ),
  );
}

/** Returns the read cache for a consumer's fetch, or null if it cannot use one. */
function acquireCache(request: FetchRequest, context: RequestContext): ReadCache | null {
  // The cache does not yield, and the preferred replica can change without a notification.
  if (context.isLarge || createReplicaSelector(request, context) !== null) return null;
  const { services: { waitingFetches, image }, client, version } = context;
  const access = Access.of(Fetch.name, context);
  const mayRead = (topic: string) => access?.permitsQuietly("READ", "TOPIC", topic) ?? true;
  return waitingFetches.caches.acquire(request, { client, version, image, mayRead });
}

/** Serves a consumer or a follower. */
async function fetchRecords(
  request: FetchRequest,
  context: RequestContext,
  isFollower: boolean,
): Promise<FetchResponse> {
  const { services, version, client, throttle } = context;
  const replicaId = replicaIdOf(request, version);
  const isReplica = replicaId >= 0;
  const cache = replicaId === CONSUMER_REPLICA_ID ? acquireCache(request, context) : null;
  try {
    const pendingSession = cache === null
      ? resolveSession(request, context, isFollower)
      : sessionlessContext(cache.partitions);
    const session = pendingSession instanceof Promise ? await pendingSession : pendingSession;
    const { idle = null } = session;
    const classifying = cache === null
      ? inStepsIfLarge(context, classifyPartitions(session.partitions, context, isReplica))
      : { readable: cache.partitions, failed: [] };
    const classified = classifying instanceof Promise ? await classifying : classifying;
    const hints = new LeaderHints(services, client.listener);
    let results: FetchResult[] = [];
    let reads: readonly PartitionRead[] = [];
    if (classified.readable.length > 0 || idle?.isEmpty === false) {
      const params = toFetchParams(request, context, cache);
      ({ reads } = await read(classified, idle, params, context));
      params.loads.release(reads);
      const plain = isReplica ? reads : decryptReads(reads, services.logs.logEnvironment.cipher);
      reads = plain instanceof Promise ? await plain : plain;
      results = reads.map((each) => resultOf(each, params, hints, version));
    }
    const all = classified.failed.length === 0 ? results : results.concat(classified.failed);
    const { nodeEndpoints } = hints;
    const keepsSession = isFollower || mayKeepSession(classified, idle !== null, context);
    // Dropping the session comes before throttling, which would otherwise let it grow.
    const sessionless = keepsSession ? null : session.dropSession(all);
    if (throttle !== null) {
      if (isFollower) throttle.exempt();
      else {
        const preview = sessionless ?? session.preview(all);
        const bytes = context.isLarge
          ? await inSteps(context, responseBytesInSteps(preview, version))
          : messageBytes(Fetch.response as Message, version, preview);
        if (throttle.recordFetch(bytes) > 0) return { ...session.throttled(), nodeEndpoints };
      }
    }
    const response = sessionless ?? session.respond(all);
    countSent(reads, client, isReplica);
    if (isReplica) countThrottled(reads, replicaId, services.replicas);
    // Followers get the other brokers' endpoints from the metadata log.
    return isReplica ? response : { ...response, nodeEndpoints };
  } finally {
    cache?.release();
  }
}

export const fetch = apiHandler({
  api: Fetch,
  handle(request, context) {
    const { services, version, client } = context;
    if (client.role === "controller") return fetchMetadata(request, version, services);
    const replicaId = replicaIdOf(request, version);
    const isFollower = replicaId >= 0 && mayReplicate(context);
    if (isFollower && replicaId === REPAIR_REPLICA_ID) return fetchForRepair(request, context);
    if (isFollower) {
      services.replicas.onFollowerFetch(replicaId);
      client.onDisconnected ??= () => services.replicas.onFollowerDisconnected(replicaId);
    }
    return fetchRecords(request, context, isFollower);
  },
  throttleMs: (throttle) => throttle.finalThrottleMs(),
  failed({ code: errorCode }, request, { version }) {
    const responses = version >= TOP_LEVEL_ERROR_VERSION ? [] : request.topics.map((topic) => ({
      topic: topic.topic,
      topicId: topic.topicId,
      partitions: topic.partitions.map(({ partition }) => failedPartition(partition, errorCode)),
    }));
    return { errorCode, sessionId: request.sessionId, responses };
  },
});
