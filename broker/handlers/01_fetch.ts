/** API 1, Fetch: reads records for consumers and followers (KIP-74, KIP-227, KIP-320, KIP-951). */
import { REPAIR_REPLICA_ID } from "../../cluster/repair/replica_copies.ts";
import { topicNameOf } from "../../cluster/image/metadata_image.ts";
import { andThen, type MaybePromise } from "../../lib/async/maybe_promise.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { encodeInSteps } from "../../protocol/codec/codec.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { Fetch, type FetchRequest, type FetchResponse } from "../../protocol/messages/01_fetch.ts";
import type { Message } from "../../protocol/schema/schema.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps, inStepsIfLarge } from "../dispatch/incremental.ts";
import { CursorRequest, decodeWithCursors } from "../fetch/cursor_request.ts";
import { IdlePartitions } from "../fetch/cursors.ts";
import {
  type ClassifiedPartitions,
  classifyPartitions,
  mayKeepSession,
  mayReplicate,
} from "../fetch/fetch_authorization.ts";
import { readConditions, replicaIdOf, toFetchParams } from "../fetch/fetch_params.ts";
import type { FetchPartition } from "../fetch/fetch_partition.ts";
import { FetchReader } from "../fetch/fetch_reader.ts";
import type { FetchContext, FetchResult } from "../fetch/fetch_sessions.ts";
import { countSent, recordReplicated } from "../fetch/fetch_traffic.ts";
import { failedData, failedPartition, successfulData } from "../fetch/partition_data.ts";
import type { PartitionRead } from "../fetch/read_partitions.ts";
import { fetchForRepair } from "../fetch/repair_fetch.ts";
import { messageBytes } from "../network/response.ts";
import { LeaderHints, type NodeEndpoint } from "./shared/leader_hints.ts";
import { fetchMetadata } from "./shared/quorum_handler.ts";

/** From this version on, a top-level error is not repeated for each partition. */
const TOP_LEVEL_ERROR_VERSION = 13;

/** The outcome for the active partitions of a fetch. */
interface Fetched {
  readonly classified: ClassifiedPartitions;
  readonly reads: readonly PartitionRead[];
  /** One for each read. */
  readonly results: readonly FetchResult[];
  readonly nodeEndpoints: readonly NodeEndpoint[];
}

/** Authorizes and reads the active partitions, and passes the outcome to `respond`. */
function fetchPartitions(
  request: FetchRequest,
  context: RequestContext,
  partitions: Iterable<FetchPartition>,
  idle: IdlePartitions | null,
  respond: (fetched: Fetched) => MaybePromise<FetchResponse>,
): MaybePromise<FetchResponse> {
  const { services, version, client } = context;
  const steps = classifyPartitions(partitions, context, replicaIdOf(request, version) >= 0);
  return andThen(inStepsIfLarge(context, steps), (classified) => {
    if (classified.readable.length === 0 && !idle?.cursors.hasIdle) {
      return respond({ classified, reads: [], results: [], nodeEndpoints: [] });
    }
    const params = toFetchParams(request, context);
    return andThen(new FetchReader(classified, idle, params, context).read(), (reads) => {
      let hints: LeaderHints | undefined;
      const results = reads.map((read) => ({
        partition: read.partition,
        data: read.info !== null
          ? successfulData(read, params.isolation, version)
          : failedData(read, hints ??= new LeaderHints(services, client.listener), version),
      }));
      return respond({ classified, reads, results, nodeEndpoints: hints?.nodeEndpoints ?? [] });
    });
  });
}

/** Like `messageBytes`, for the response to a large request. */
function* responseBytesInSteps(response: FetchResponse, version: number): Steps<number> {
  const writer = new Writer();
  writer.int32(0);
  yield* encodeInSteps(Fetch.response, version, response, writer);
  return writer.pos + writer.slotBytes;
}

/** Charges a response to the client's quota. If that is exceeded, the client must get an empty one instead. */
function exceedsQuota(response: FetchResponse, context: RequestContext): MaybePromise<boolean> {
  const { version, throttle, isLarge } = context;
  const measured = isLarge
    ? inSteps(context, responseBytesInSteps(response, version))
    : messageBytes(Fetch.response as Message, version, response);
  return andThen(measured, (bytes) => throttle!.recordFetch(bytes) > 0);
}

/** Serves a consumer whose connection has the cursors. */
function fetchWithCursors(
  request: CursorRequest,
  context: RequestContext,
): MaybePromise<FetchResponse> {
  const { cursors } = request;
  cursors.startRequest(readConditions(request, context));
  const idle = new IdlePartitions(cursors);
  return fetchPartitions(request, context, cursors.skipIdle(), idle, (fetched) => {
    const { classified, reads, results, nodeEndpoints } = fetched;
    const response = cursors.respond(results, classified.failed, nodeEndpoints);
    if (cursors.isClosed) context.client.fetchCursors = null;
    else context.client.fetchesWithoutCursors = 0;
    return andThen(
      context.throttle !== null && exceedsQuota(response, context),
      (isThrottled): FetchResponse => {
        if (isThrottled) {
          response.dropRecords();
          return { nodeEndpoints };
        }
        countSent(reads, context.client, false);
        return response;
      },
    );
  });
}

/** Serves any other consumer or follower. */
function fetchInContext(
  request: FetchRequest,
  context: RequestContext,
  session: FetchContext,
  isFollower: boolean,
): MaybePromise<FetchResponse> {
  const { services, version, client, throttle } = context;
  const { partitions, idle = null } = session;
  const replicaId = replicaIdOf(request, version);
  return fetchPartitions(request, context, partitions, idle, (fetched) => {
    const { classified, reads, results, nodeEndpoints } = fetched;
    const all = classified.failed.length === 0 ? results : results.concat(classified.failed);
    const keepsSession = isFollower || mayKeepSession(classified, idle !== null, context);
    // Dropping the session comes before throttling, which would otherwise let it grow.
    const sessionless = keepsSession ? null : session.dropSession(all);
    if (isFollower) throttle?.exempt();
    const exceeds = throttle !== null && !isFollower &&
      exceedsQuota({ ...sessionless ?? session.preview(all), nodeEndpoints }, context);
    return andThen(exceeds, (isThrottled) => {
      if (isThrottled) return { ...session.throttled(), nodeEndpoints };
      const response = sessionless ?? session.respond(all);
      countSent(reads, client, replicaId >= 0);
      if (replicaId >= 0) recordReplicated(reads, replicaId, services.replicas);
      // Followers get the other brokers' endpoints from the metadata log.
      return replicaId >= 0 || nodeEndpoints.length === 0
        ? response
        : { ...response, nodeEndpoints };
    });
  });
}

function resolveSession(
  request: FetchRequest,
  context: RequestContext,
  isFollower: boolean,
): MaybePromise<FetchContext> {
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

export const fetch = apiHandler({
  api: Fetch,
  decode: decodeWithCursors,
  handle(request, context) {
    if (request instanceof CursorRequest) return fetchWithCursors(request, context);
    const { services, version, client } = context;
    if (client.role === "controller") return fetchMetadata(request, version, services);
    const replicaId = replicaIdOf(request, version);
    const isFollower = replicaId >= 0 && mayReplicate(context);
    if (isFollower && replicaId === REPAIR_REPLICA_ID) return fetchForRepair(request, context);
    if (isFollower) {
      services.replicas.onFollowerFetch(replicaId);
      client.onDisconnected ??= () => services.replicas.onFollowerDisconnected(replicaId);
    }
    return andThen(
      resolveSession(request, context, isFollower),
      (session) => fetchInContext(request, context, session, isFollower),
    );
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
