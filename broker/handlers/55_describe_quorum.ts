/** API 55, DescribeQuorum: how far the replicas of the metadata log are (KIP-595, KIP-836, KIP-853). */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode, errorMessage } from "../../protocol/errors.ts";
import {
  DescribeQuorum,
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
} from "../../protocol/messages/55_describe_quorum.ts";
import type { ReplicaProgress } from "../../raft/raft_node.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import type { Services } from "../dispatch/services.ts";

/** From it on voters are told with their directories and listeners (KIP-853). */
const DYNAMIC_VOTERS_VERSION = 2;

function isAboutMetadataLog({ topics }: DescribeQuorumRequest): boolean {
  const [topic] = topics;
  return topics.length === 1 && topic.topicName === CLUSTER_METADATA_TOPIC &&
    topic.partitions.length === 1 && topic.partitions[0].partitionIndex === 0;
}

/** The same error for all that was asked for. */
function refused({ topics }: DescribeQuorumRequest, errorCode: number): DescribeQuorumResponse {
  const why = { errorCode, errorMessage: errorMessage(errorCode) };
  return {
    topics: topics.map(({ topicName, partitions }) => ({
      topicName,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...why })),
    })),
  };
}

/** What only the leader of the quorum knows. */
function describe(request: DescribeQuorumRequest, services: Services): DescribeQuorumResponse {
  const { raft, image } = services;
  const known = raft.describe();
  if (known === null) return refused(request, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  const { leaderId, epoch } = raft.leaderAndEpoch;
  const replica = (each: ReplicaProgress) => ({
    replicaId: each.replicaId,
    // Static voters (kraft.version 0) are known by their id alone.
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
    currentVoters: known.voters.map(replica),
    observers: known.observers.map(replica),
  };
  const nodes = known.voters.map(({ replicaId }) => ({
    nodeId: replicaId,
    listeners: (image.controllers.get(replicaId)?.endpoints ?? [])
      .map(({ name, host, port }) => ({ name, host, port })),
  }));
  return { topics: [{ topicName: CLUSTER_METADATA_TOPIC, partitions: [partition] }], nodes };
}

/** Without what clients of earlier versions do not know. */
function reduced(answer: DescribeQuorumResponse): DescribeQuorumResponse {
  const withoutDirectory = <R>(replica: R): R => ({ ...replica, replicaDirectoryId: ZERO_UUID });
  return {
    ...answer,
    nodes: [],
    topics: answer.topics?.map(({ topicName, partitions }) => ({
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
  handle(request, { services, version }) {
    if (!isAboutMetadataLog(request)) {
      return refused(request, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    }
    const answer = describe(request, services);
    return version < DYNAMIC_VOTERS_VERSION ? reduced(answer) : answer;
  },
  failed: ({ code, message }) => ({ errorCode: code, errorMessage: message }),
});
