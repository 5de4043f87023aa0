/**
 * Callers write each request for the newest version. If an older version has another shape or meaning, these
 * functions translate the request and its response.
 */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import type { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import type { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import type { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import type { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import type { Api, Decoded, Draft, Message } from "../../protocol/schema/schema.ts";

type Translate<A> = A extends Api<infer Q, infer S> ? (
    request: Draft<Message<Q>>,
    send: (request: Draft<Message<Q>>) => Promise<Decoded<Message<S>>>,
  ) => Promise<Decoded<Message<S>>>
  : never;

/** ListOffsets' special timestamps. */
const EARLIEST = -2;
const EARLIEST_LOCAL = -4;

/** Without tiered storage every offset is local. The broker would treat the unknown constant as a time. */
const listOffsets: Translate<typeof ListOffsets> = (request, send) => {
  const topics = request.topics?.map((topic) => ({
    ...topic,
    partitions: topic.partitions?.map((each) =>
      each.timestamp === EARLIEST_LOCAL ? { ...each, timestamp: EARLIEST } : each
    ),
  }));
  return send({ ...request, topics });
};

/** A request has one group before KIP-709. */
const offsetFetch: Translate<typeof OffsetFetch> = async (request, send) => {
  if (request.groups === undefined) return await send(request);
  const { requireStable } = request;
  const groups = await Promise.all(request.groups.map(async ({ groupId = "", topics }) => {
    const response = await send({ groupId, topics, requireStable });
    return {
      groupId,
      errorCode: response.errorCode,
      topics: response.topics.map((topic) => ({ ...topic, topicId: ZERO_UUID })),
    };
  }));
  return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, topics: [], groups };
};

/** A request has one key before KIP-699. */
const findCoordinator: Translate<typeof FindCoordinator> = async (request, send) => {
  const { keyType, coordinatorKeys = [] } = request;
  if (coordinatorKeys.length === 0) return await send(request);
  const coordinators = await Promise.all(
    coordinatorKeys.map(async (key) => ({ ...await send({ key, keyType }), key })),
  );
  return { ...coordinators[0], coordinators };
};

/** Every group is a classic group before KIP-848. */
const listGroups: Translate<typeof ListGroups> = async ({ typesFilter = [], ...request }, send) => {
  const groupType = "classic";
  const response = await send(request);
  const isListed = typesFilter.length === 0 ||
    typesFilter.some((type) => type.toLowerCase() === groupType);
  return {
    ...response,
    groups: isListed ? response.groups.map((group) => ({ ...group, groupType })) : [],
  };
};

/** Before KIP-784, a denial is an empty list. */
const describeLogDirs: Translate<typeof DescribeLogDirs> = async (request, send) => {
  const response = await send(request);
  if (response.results.length > 0) return response;
  return { ...response, errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
};

export interface Translation {
  /** The last version that needs it. */
  readonly versionMax: number;
  readonly translate: (request: never, send: never) => Promise<unknown>;
}

/** By API name, so that no message definition is loaded for it. */
export const TRANSLATIONS: Readonly<Partial<Record<string, Translation>>> = {
  ListOffsets: { versionMax: 7, translate: listOffsets },
  OffsetFetch: { versionMax: 7, translate: offsetFetch },
  FindCoordinator: { versionMax: 3, translate: findCoordinator },
  ListGroups: { versionMax: 4, translate: listGroups },
  DescribeLogDirs: { versionMax: 2, translate: describeLogDirs },
};
