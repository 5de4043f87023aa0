/**
 * API 23, OffsetForLeaderEpoch: returns the end offset of a leader epoch, to detect log divergence
 * (KIP-101, KIP-320).
 */
import { type PartitionImage, recoveryCandidates } from "../../cluster/image/metadata_image.ts";
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  OffsetForLeaderEpoch,
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochResponse,
} from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import { epochAt } from "../../storage/log/leader_epoch_cache.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { isUnknownPartition } from "./shared/unknown_partition.ts";

type RequestedPartition = OffsetForLeaderEpochRequest["topics"][number]["partitions"][number];

function findEpochEndOffset(
  topic: string,
  requested: RequestedPartition,
  replicaId: number,
  { services }: RequestContext,
) {
  const { partition: index, currentLeaderEpoch, leaderEpoch } = requested;
  if (isUnknownPartition(services, topic, index)) {
    return { partition: index, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION };
  }
  try {
    // Any replica responds to a candidate that compares logs, because there is no leader (ADR 11).
    const isFromCandidate = (image: PartitionImage | null | undefined) =>
      image !== null && image !== undefined && recoveryCandidates(image).includes(replicaId);
    const corrupt = services.replicas.findCorrupt(topic, index);
    if (isFromCandidate(corrupt?.image) && corrupt!.image.leaderEpoch === currentLeaderEpoch) {
      // A corrupt replica cannot lead, so it counts as empty.
      return { partition: index, errorCode: ErrorCode.NONE, leaderEpoch: -1, endOffset: 0 };
    }
    const partition = services.replicas.require(topic, index);
    if (
      partition.tier !== null && !partition.isLeader && replicaId >= 0 &&
      replicaId === partition.leaderId
    ) {
      // A leader that cannot reach the object store compares its log with those of its followers.
      partition.requireServing(currentLeaderEpoch, false);
      const { leaderEpochs, logEndOffset: endOffset } = partition.log;
      const epoch = epochAt(leaderEpochs.all, endOffset - 1);
      return { partition: index, errorCode: ErrorCode.NONE, leaderEpoch: epoch, endOffset };
    }
    partition.requireServing(currentLeaderEpoch, !isFromCandidate(partition.image));
    const wantsLogEnd = isFromCandidate(partition.image) && leaderEpoch >= currentLeaderEpoch;
    const { epoch, endOffset } = wantsLogEnd
      ? partition.logEnd
      : replicaId < 0
      ? partition.consumerEpochEnd(leaderEpoch)
      : partition.epochEnd(leaderEpoch);
    return { partition: index, errorCode: ErrorCode.NONE, leaderEpoch: epoch, endOffset };
  } catch (error) {
    if (!(error instanceof KafkaError)) {
      services.logger.error("failed to look up end offset of leader epoch", {
        topic,
        error: String(error),
      });
    }
    return { partition: index, errorCode: codeOf(error) };
  }
}

function* findEpochEndOffsets(
  request: OffsetForLeaderEpochRequest,
  context: RequestContext,
): Steps<OffsetForLeaderEpochResponse> {
  const topics = [];
  for (const { topic, partitions } of request.topics) {
    const ends = yield* mapInSteps(
      partitions,
      (requested) => findEpochEndOffset(topic, requested, request.replicaId, context),
    );
    topics.push({ topic, partitions: ends });
  }
  return { topics };
}

export const offsetForLeaderEpoch = apiHandler({
  api: OffsetForLeaderEpoch,
  handle: (request, context) => inSteps(context, findEpochEndOffsets(request, context)),
  failed({ code }, request) {
    const topics = request.topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({ partition, errorCode: code })),
    }));
    return { topics };
  },
});
