/**
 * API 55, DescribeQuorum: returns the replication progress of the metadata log (KIP-595, KIP-836,
 * KIP-853).
 */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode, errorMessage, KafkaError } from "../../protocol/errors.ts";
import {
  DescribeQuorum,
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
} from "../../protocol/messages/55_describe_quorum.ts";
import type { ReplicaProgress } from "../../raft/raft_node.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import type { Services } from "../dispatch/services.ts";

/** The first version that includes the voters' directory IDs and listeners (KIP-853). */
const DYNAMIC_VOTERS_VERSION = 2;

function isAboutMetadataLog({ topics }: DescribeQuorumRequest): boolean {
  const [topic] = topics;
  return topics.length === 1 && topic.topicName === CLUSTER_METADATA_TOPIC &&
    topic.partitions.length === 1 && topic.partitions[0].partitionIndex === 0;
}

/** Returns the same error for every requested partition. */
function errorResponse(
  { topics }: DescribeQuorumRequest,
  errorCode: number,
): DescribeQuorumResponse {
  const error = { errorCode, errorMessage: errorMessage(errorCode) };
  return {
    topics: topics.map(({ topicName, partitions }) => ({
      topicName,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...error })),
    })),
  };
}

/** Only the quorum leader can describe the quorum. */
function describe(request: DescribeQuorumRequest, services: Services): DescribeQuorumResponse {
  const { raft, image } = services;
  const quorum = raft.describe();
  if (quorum === null) return errorResponse(request, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  const { leaderId, epoch } = raft.leaderAndEpoch;
  const replica = (each: ReplicaProgress) => ({
    replicaId: each.replicaId,
    // Static voters (kraft.version 0) have no directory ID.
    replicaDirectoryId: raft.kraftVersionLevel > 0 ? each.directoryId || ZERO_UUID : ZERO_UUID,
    logEndOffset: each.logEndOffset,
    lastFetchTimestamp: each.lastFetchMs,
    lastCaughtUpTimestamp: each.lastCaughtUpMs,
  });
  const partition = {
    partitionIndex: 0,
    leaderId,
    leaderEpoch: epoch,
    highWatermark: raft.highWatermark,
    currentVoters: quorum.voters.map(replica),
    observers: quorum.observers.map(replica),
  };
  const nodes = quorum.voters.map(({ replicaId }) => ({
    nodeId: replicaId,
    listeners: (image.controllers.get(replicaId)?.endpoints ?? [])
      .map(({ name, host, port }) => ({ name, host, port })),
  }));
  return { topics: [{ topicName: CLUSTER_METADATA_TOPIC, partitions: [partition] }], nodes };
}

/** Removes the fields that older versions do not have. */
function withoutDynamicVoterFields(response: DescribeQuorumResponse): DescribeQuorumResponse {
  const withoutDirectory = <R>(replica: R): R => ({ ...replica, replicaDirectoryId: ZERO_UUID });
  return {
    ...response,
    nodes: [],
    topics: response.topics?.map(({ topicName, partitions }) => ({
      topicName,
      partitions: partitions?.map((partition) => ({
        ...partition,
        currentVoters: partition.currentVoters?.map(withoutDirectory),
        observers: partition.observers?.map(withoutDirectory),
      })),
    })),
  };
}

export const describeQuorum = apiHandler({
  api: DescribeQuorum,
  forwards: "all",
  handle(request, { services, version, forwardedId }) {
    // A Kafka broker looks for the new controller only if the envelope itself fails.
    if (forwardedId !== undefined && services.raft.describe() === null) {
      throw new KafkaError("NOT_CONTROLLER");
    }
    if (!isAboutMetadataLog(request)) {
      return errorResponse(request, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    }
    const response = describe(request, services);
    return version < DYNAMIC_VOTERS_VERSION ? withoutDynamicVoterFields(response) : response;
  },
  failed: ({ code, message }) => ({ errorCode: code, errorMessage: message }),
});
