/**
 * Authorizes OffsetFetch, which returns only the offsets of topics that the client may describe.
 */
import { filterInSteps, type Steps } from "../../lib/async/steps.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import type { Access } from "./access.ts";
import { authorizeEach, guard } from "./guard.ts";

const { GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED, NONE } = ErrorCode;

/** A topic is identified by name, or by ID in later versions. */
interface Topic {
  readonly name?: string;
  readonly topicId?: string;
}

interface RequestedTopic extends Topic {
  readonly partitionIndexes: readonly number[];
}

/**
 * Whether the client may describe a topic. An unknown ID passes, so that the handler reports it.
 */
function mayDescribe(
  { name = "", topicId = ZERO_UUID }: Topic,
  access: Access,
  method: "permits" | "permitsQuietly",
): boolean {
  const topic = access.topicName(name, topicId);
  return topic === undefined || access[method]("DESCRIBE", "TOPIC", topic);
}

function deniedTopic({ partitionIndexes, ...topic }: RequestedTopic) {
  return {
    ...topic,
    partitions: partitionIndexes.map((partitionIndex) => ({
      partitionIndex,
      committedOffset: -1,
      metadata: "",
      errorCode: TOPIC_AUTHORIZATION_FAILED,
    })),
  };
}

interface AuthorizedTopics<T> {
  /** Null if the request is for all topics. */
  readonly topics: T[] | null;
  readonly denied: readonly ReturnType<typeof deniedTopic>[];
}

function* authorizeTopics<T extends RequestedTopic>(
  topics: T[] | null,
  access: Access,
): Steps<AuthorizedTopics<T>> {
  const [allowed, denied] = yield* authorizeEach(
    topics ?? [],
    (each) => mayDescribe(each, access, "permits"),
    deniedTopic,
  );
  return { topics: topics === null ? null : allowed, denied };
}

/** Adds the denied topics to the response for one group, or removes the hidden ones if it has all topics. */
function* completeGroup<
  G extends { readonly errorCode?: number; readonly topics?: readonly Topic[] },
>(
  group: G,
  { topics, denied }: AuthorizedTopics<unknown>,
  access: Access,
): Steps<G> {
  const { errorCode = NONE, topics: fetched = [] } = group;
  if (errorCode !== NONE) return group;
  if (topics !== null) {
    return denied.length === 0 ? group : { ...group, topics: fetched.concat(denied) };
  }
  const visible = yield* filterInSteps(
    fetched,
    (each) => mayDescribe(each, access, "permitsQuietly"),
  );
  return { ...group, topics: visible };
}

export const offsetFetch = guard(OffsetFetch, function* (request, access) {
  if (request.groups.length === 0) {
    access.require("DESCRIBE", "GROUP", request.groupId);
    const authorized = yield* authorizeTopics(request.topics, access);
    return {
      request: { ...request, topics: authorized.topics },
      complete: (response) => completeGroup(response, authorized, access),
    };
  }
  const [allowed, denied] = yield* authorizeEach(
    request.groups,
    ({ groupId }) => access.permits("DESCRIBE", "GROUP", groupId),
    ({ groupId }) => ({ groupId, errorCode: GROUP_AUTHORIZATION_FAILED }),
  );
  if (allowed.length === 0) return { response: { groups: denied } };
  const authorized: AuthorizedTopics<unknown>[] = [];
  const groups: typeof allowed = [];
  for (const group of allowed) {
    const each = yield* authorizeTopics(group.topics, access);
    authorized.push(each);
    groups.push({ ...group, topics: each.topics });
    yield;
  }
  return {
    request: { ...request, groups },
    *complete(response) {
      const completed = [];
      for (const [i, group] of (response.groups ?? []).entries()) {
        completed.push(yield* completeGroup(group, authorized[i], access));
        yield;
      }
      return { ...response, groups: [...denied, ...completed] };
    },
  };
});
