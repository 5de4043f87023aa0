/**
 * Authorizes ShareFetch and ShareAcknowledge. Their handlers authorize the topics, except in a
 * request that is relayed to the leader under this node's principal.
 */
import { forEachInSteps, mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { ShareFetch, type ShareFetchResponse } from "../../protocol/messages/78_share_fetch.ts";
import {
  ShareAcknowledge,
  type ShareAcknowledgeResponse,
} from "../../protocol/messages/79_share_acknowledge.ts";
import { NO_RECORDS } from "../fetch/partition_data.ts";
import type { Access } from "./access.ts";
import { type Guard, guard, withDenied } from "./guard.ts";

interface SessionRequest {
  readonly groupId: string | null;
  readonly topics: readonly {
    readonly topicId: string;
    readonly partitions: readonly { readonly partitionIndex: number }[];
  }[];
}

/** Kafka's responses to these APIs have no top-level error message. */
function requireGroup({ groupId }: SessionRequest, access: Access): void {
  const { features } = access.context.services.image;
  if (!features.has("share.version")) throw new KafkaError("UNSUPPORTED_VERSION");
  if (groupId === null) throw new KafkaError("INVALID_REQUEST");
  if (!access.permits("READ", "GROUP", groupId)) throw new KafkaError("GROUP_AUTHORIZATION_FAILED");
}

/** The leader may know a topic that this node does not know yet, so an unknown ID is an error. */
function topicError(topicId: string, access: Access): number {
  const topic = access.topicName(null, topicId);
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
  const isAllowed = access.permits("READ", "TOPIC", topic);
  return isAllowed ? ErrorCode.NONE : ErrorCode.TOPIC_AUTHORIZATION_FAILED;
}

/** Returns the authorized request, and the error code of each other topic. */
function* authorizeTopics<R extends SessionRequest>(request: R, access: Access) {
  const allowed: R["topics"][number][] = [];
  const denied: (R["topics"][number] & { errorCode: number })[] = [];
  yield* forEachInSteps(request.topics, (topic) => {
    const errorCode = topicError(topic.topicId, access);
    if (errorCode === ErrorCode.NONE) allowed.push(topic);
    else denied.push({ ...topic, errorCode });
  });
  return { authorized: { ...request, topics: allowed } as R, denied };
}

function deniedFetch(
  topicId: string | undefined,
  partitions: readonly { readonly partitionIndex?: number }[],
  errorCode: number,
) {
  const failure = { errorCode, acknowledgeErrorCode: errorCode, records: NO_RECORDS };
  return {
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...failure })),
  };
}

const shareFetch = guard(ShareFetch, (request, access) => {
  requireGroup(request, access);
  if (!access.context.isRelayed) return { request };
  return (function* () {
    const { authorized, denied } = yield* authorizeTopics(request, access);
    const deniedIds = new Set(denied.map(({ topicId }) => topicId));
    // The session returns records of topics that were named before their ACL was revoked.
    function* complete(response: ShareFetchResponse): Steps<ShareFetchResponse> {
      const handled = (response.responses ?? []).filter(({ topicId }) => !deniedIds.has(topicId!));
      const checked = yield* mapInSteps(handled, (topic) => {
        const errorCode = topicError(topic.topicId!, access);
        if (errorCode === ErrorCode.NONE) return topic;
        return deniedFetch(topic.topicId, topic.partitions ?? [], errorCode);
      });
      const failed = yield* mapInSteps(
        denied,
        ({ topicId, partitions, errorCode }) => deniedFetch(topicId, partitions, errorCode),
      );
      return { ...response, responses: [...checked, ...failed] };
    }
    // The leader must stop acquiring them, because each dropped delivery costs an attempt.
    const forgotten = yield* mapInSteps(denied, ({ topicId, partitions }) => (
      { topicId, partitions: partitions.map(({ partitionIndex }) => partitionIndex) }
    ));
    const forgottenTopicsData = [...request.forgottenTopicsData, ...forgotten];
    return { request: { ...authorized, forgottenTopicsData }, complete };
  })();
});

const shareAcknowledge = guard(ShareAcknowledge, (request, access) => {
  requireGroup(request, access);
  if (!access.context.isRelayed) return { request };
  return (function* () {
    const { authorized, denied } = yield* authorizeTopics(request, access);
    const failed = yield* mapInSteps(denied, ({ topicId, partitions, errorCode }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    }));
    const complete = withDenied<ShareAcknowledgeResponse, "responses">("responses", failed);
    return { request: authorized, complete };
  })();
});

export const SHARE_SESSION_GUARDS: readonly Guard[] = [shareFetch, shareAcknowledge];
