/**
 * Resolves the topics of offset requests against the cluster metadata before they reach the
 * coordinator. Maps between topic IDs (KIP-848) and names, fails unknown topics and partitions, and
 * merges those errors into the coordinator's response.
 */
import { type MetadataImage, topicNameOf } from "../../../cluster/image/metadata_image.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import type {
  OffsetCommitRequest,
  OffsetCommitResponse,
} from "../../../protocol/messages/08_offset_commit.ts";
import type {
  OffsetDeleteRequest,
  OffsetDeleteResponse,
} from "../../../protocol/messages/47_offset_delete.ts";
import type {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from "../../../protocol/messages/28_txn_offset_commit.ts";
import { type FetchedGroup, noOffset, type RequestedGroup } from "./responses.ts";

/** The first versions that identify topics by ID. */
const COMMIT_TOPIC_ID_VERSION = 10;
export const TXN_COMMIT_TOPIC_ID_VERSION = 6;
const FETCH_TOPIC_ID_VERSION = 10;

/** A request with its unknown topics and partitions removed. */
export interface Resolved<Q, S> {
  /** The remaining request for the coordinator. */
  readonly request: Q;
  /** Builds the full response from the coordinator's response to `request`. */
  readonly complete: (response: S) => S;
}

interface PartitionResponse {
  readonly partitionIndex?: number;
  readonly errorCode?: number;
}

interface TopicResponse {
  readonly name?: string;
  readonly topicId?: string;
  readonly partitions?: readonly PartitionResponse[];
}

/** Collects partition responses, with one entry per topic in insertion order. */
class TopicResponses {
  private readonly byKey = new Map<
    string | undefined,
    TopicResponse & { readonly partitions: PartitionResponse[] }
  >();

  /** `key` is the field that identifies a topic. */
  constructor(private readonly key: "name" | "topicId") {}

  add(topic: TopicResponse): void {
    const key = topic[this.key];
    let entry = this.byKey.get(key);
    if (entry === undefined) this.byKey.set(key, entry = { ...topic, partitions: [] });
    for (const partition of topic.partitions ?? []) entry.partitions.push(partition);
  }

  /** Appends the coordinator's responses, or returns them unchanged if nothing was collected. */
  mergeWith(topics: readonly TopicResponse[] = []): readonly TopicResponse[] {
    if (this.byKey.size === 0) return topics;
    for (const topic of topics) this.add(topic);
    return [...this.byKey.values()];
  }
}

/** Whether the response has a top-level error. */
function hasFailed({ errorCode = ErrorCode.NONE }: { readonly errorCode?: number }): boolean {
  return errorCode !== ErrorCode.NONE;
}

function errorResponses(
  partitions: readonly { readonly partitionIndex: number }[],
  errorCode: number,
): PartitionResponse[] {
  return partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode }));
}

/** Splits a topic's partitions into those that exist and error responses for the rest. */
function splitPartitions<P extends { readonly partitionIndex: number }>(
  image: MetadataImage,
  topic: string,
  partitions: readonly P[],
): { found: P[]; missing: PartitionResponse[] } {
  const topicPartitions = image.topicsByName.get(topic)?.partitions;
  const found: P[] = [];
  const missing: P[] = [];
  for (const each of partitions) {
    (topicPartitions?.[each.partitionIndex] === undefined ? missing : found).push(each);
  }
  return { found, missing: errorResponses(missing, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) };
}

/**
 * Splits the requested topics and partitions into those that exist and error responses for the
 * rest.
 */
function splitTopics<P extends { readonly partitionIndex: number }>(
  image: MetadataImage,
  requested: readonly { readonly name: string; readonly partitions: readonly P[] }[],
): { topics: { name: string; partitions: P[] }[]; responses: TopicResponses } {
  const responses = new TopicResponses("name");
  const topics: { name: string; partitions: P[] }[] = [];
  for (const { name, partitions } of requested) {
    const { found, missing } = splitPartitions(image, name, partitions);
    if (missing.length > 0 || !image.topicsByName.has(name)) {
      responses.add({ name, partitions: missing });
    }
    if (found.length > 0) topics.push({ name, partitions: found });
  }
  return { topics, responses };
}

/**
 * Resolves the topics of an OffsetCommit, so that the remaining ones have both names and IDs. If
 * none remain, the caller can skip the coordinator, and thus group validation, and call `complete`
 * with an empty response.
 */
export function resolveCommit(
  image: MetadataImage,
  request: OffsetCommitRequest,
  version: number,
): Resolved<OffsetCommitRequest, OffsetCommitResponse> {
  return resolveCommitTopics(image, request, version >= COMMIT_TOPIC_ID_VERSION);
}

function resolveCommitTopics<Q extends Pick<OffsetCommitRequest, "topics">>(
  image: MetadataImage,
  request: Q,
  usesIds: boolean,
): Resolved<Q, OffsetCommitResponse> {
  const responses = new TopicResponses(usesIds ? "topicId" : "name");
  const topics: OffsetCommitRequest["topics"] = [];
  for (const topic of request.topics) {
    const name = usesIds ? topicNameOf(image, topic.topicId) ?? "" : topic.name;
    const topicId = usesIds ? topic.topicId : image.topicsByName.get(name)?.id ?? ZERO_UUID;
    if (usesIds && name === "") {
      const partitions = errorResponses(topic.partitions, ErrorCode.UNKNOWN_TOPIC_ID);
      responses.add({ name, topicId, partitions });
      continue;
    }
    const { found, missing } = splitPartitions(image, name, topic.partitions);
    if (missing.length > 0 || topicId === ZERO_UUID) {
      responses.add({ name, topicId, partitions: missing });
    }
    if (found.length > 0) topics.push({ name, topicId, partitions: found });
  }
  return {
    request: { ...request, topics },
    complete: (response) => ({ ...response, topics: responses.mergeWith(response.topics) }),
  };
}

/** Like `resolveCommit`, for a TxnOffsetCommit. */
export function resolveTransactionalCommit(
  image: MetadataImage,
  request: TxnOffsetCommitRequest,
  version: number,
): Resolved<TxnOffsetCommitRequest, TxnOffsetCommitResponse> {
  return resolveCommitTopics(image, request, version >= TXN_COMMIT_TOPIC_ID_VERSION);
}

/** Resolves the topics of an OffsetDelete. The coordinator is called even if none remain. */
export function resolveDelete(
  image: MetadataImage,
  request: OffsetDeleteRequest,
): Resolved<OffsetDeleteRequest, OffsetDeleteResponse> {
  const { topics, responses } = splitTopics(image, request.topics);
  return {
    request: { ...request, topics },
    complete: (response) =>
      hasFailed(response)
        ? response
        : { ...response, topics: responses.mergeWith(response.topics) },
  };
}

/** Resolves one group of an OffsetFetch. The coordinator is called even if no topics remain. */
export function resolveFetch(
  image: MetadataImage,
  group: RequestedGroup,
  version: number,
): Resolved<RequestedGroup, FetchedGroup> {
  if (version < FETCH_TOPIC_ID_VERSION) return { request: group, complete: (response) => response };
  return group.topics === null
    ? resolveFetchAll(image, group)
    : resolveIds(image, group, group.topics);
}

/**
 * Adds topic IDs to a response for all offsets. Topics without an ID cannot be represented and are
 * dropped.
 */
function resolveFetchAll(
  image: MetadataImage,
  request: RequestedGroup,
): Resolved<RequestedGroup, FetchedGroup> {
  const withIds = (topics: FetchedGroup["topics"] = []) =>
    topics.flatMap((topic) => {
      const id = image.topicsByName.get(topic.name ?? "")?.id;
      return id === undefined ? [] : [{ ...topic, topicId: id }];
    });
  return {
    request,
    complete: (response) =>
      hasFailed(response) ? response : { ...response, topics: withIds(response.topics) },
  };
}

function resolveIds(
  image: MetadataImage,
  group: RequestedGroup,
  topics: NonNullable<RequestedGroup["topics"]>,
): Resolved<RequestedGroup, FetchedGroup> {
  const resolvedTopics: NonNullable<RequestedGroup["topics"]> = [];
  const unknown: NonNullable<FetchedGroup["topics"]>[number][] = [];
  for (const { topicId, partitionIndexes } of topics) {
    const name = topicNameOf(image, topicId);
    if (name !== undefined) resolvedTopics.push({ name, topicId, partitionIndexes });
    else {
      const partitions = partitionIndexes.map((each) => noOffset(each, ErrorCode.UNKNOWN_TOPIC_ID));
      unknown.push({ topicId, partitions });
    }
  }
  return {
    request: { ...group, topics: resolvedTopics },
    complete: (response) =>
      hasFailed(response)
        ? response
        : { ...response, topics: [...response.topics ?? [], ...unknown] },
  };
}
