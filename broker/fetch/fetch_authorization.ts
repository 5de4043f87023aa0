/** Authorizes the partitions of a fetch. A guard cannot, because a session adds partitions to the request. */
import { partitionOf } from "../../cluster/image/metadata_image.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { TOPIC_NAME_LENGTH_MAX } from "../../storage/topic_partition.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { Access } from "../authorization/access.ts";
import { isReservedTopic } from "../authorization/connect_topics.ts";
import type { FetchPartition } from "./fetch_partition.ts";
import type { FetchResult } from "./fetch_sessions.ts";
import { failedPartition } from "./partition_data.ts";

/** The maximum number of denied or unknown partitions in a consumer's session. */
const SESSION_FAILED_PARTITIONS_MAX = 1000;

export interface ClassifiedPartitions {
  readonly readable: readonly FetchPartition[];
  readonly failed: FetchResult[];
}

/** Whether the client may fetch as a follower. Anyone can put a replica ID in a request. */
export function mayReplicate(context: RequestContext): boolean {
  return Access.of(Fetch.name, context)?.permits("CLUSTER_ACTION", "CLUSTER") ?? true;
}

/** Splits the partitions into the readable ones and error responses for the others. */
export function* classifyPartitions(
  partitions: Iterable<FetchPartition>,
  context: RequestContext,
  isReplica: boolean,
): Steps<ClassifiedPartitions> {
  const { services } = context;
  const access = Access.of(Fetch.name, context);
  const isDeniedReplica = isReplica &&
    access?.permitsQuietly("CLUSTER_ACTION", "CLUSTER") === false;
  const errorOf = ({ topic, index }: FetchPartition) => {
    if (isDeniedReplica) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    if (topic === null) return ErrorCode.UNKNOWN_TOPIC_ID;
    if (isReservedTopic(topic, context)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    if (!isReplica && access?.permits("READ", "TOPIC", topic) === false) {
      return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    }
    return partitionOf(services.image, topic, index) === undefined
      ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      : ErrorCode.NONE;
  };
  const readable: FetchPartition[] = [];
  const failed: FetchResult[] = [];
  for (const partition of partitions) {
    const errorCode = errorOf(partition);
    if (errorCode === ErrorCode.NONE) readable.push(partition);
    else failed.push({ partition, data: failedPartition(partition.index, errorCode) });
    if (context.isLarge) yield;
  }
  return { readable, failed };
}

/**
 * Whether a client other than a follower may have a session for these partitions. A session takes memory and
 * can evict another, so a client needs at least one readable partition to create it.
 */
export function mayKeepSession(
  { readable, failed }: ClassifiedPartitions,
  isIncremental: boolean,
  { services }: RequestContext,
): boolean {
  if (!isIncremental && readable.length === 0 && services.authorizer !== null) return false;
  return failed.length <= SESSION_FAILED_PARTITIONS_MAX &&
    failed.every(({ partition }) => (partition.topic?.length ?? 0) <= TOPIC_NAME_LENGTH_MAX);
}
