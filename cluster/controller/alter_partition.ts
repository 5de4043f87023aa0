/**
 * Controller operation for AlterPartition (56), in which a leader proposes a new ISR (KIP-497). A
 * broker cannot join the ISR if it is fenced, is in controlled shutdown or has a stale broker epoch
 * (KIP-841, KIP-903).
 */
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from "../../protocol/messages/56_alter_partition.ts";
import { isInOnlineDirectory } from "../directory_ids.ts";
import {
  isEligibleForIsr,
  LeaderRecoveryState,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  recoveryCandidates,
  type TopicImage,
} from "../image/metadata_image.ts";
import { changedPartition } from "../image/partition_image.ts";
import { isIsrRemoval, IsrRemoval } from "../isr_removal.ts";
import { changePartition } from "../partition_change.ts";
import { requireBroker } from "./brokers.ts";
import type { ControllerContext, ControllerResult } from "./operation.ts";
import { changeContext } from "./partition_updates.ts";
import { isUncleanElectionEnabled } from "./topic_config_values.ts";

/** First request version in which ISR members carry their broker epochs (KIP-903). */
const BROKER_EPOCHS_VERSION = 3;
/** Matches any broker epoch. */
const ANY_EPOCH = -1;

type Proposal = AlterPartitionRequest["topics"][number]["partitions"][number];
type Result = NonNullable<
  NonNullable<AlterPartitionResponse["topics"]>[number]["partitions"]
>[number];

/** A member of the proposed ISR. */
interface Member {
  readonly brokerId: number;
  readonly brokerEpoch: number;
}

/**
 * Handles AlterPartition incrementally, because after a broker restart a request may cover all of
 * that broker's partitions. Throws STALE_BROKER_EPOCH.
 */
export function* alterPartition(
  request: AlterPartitionRequest,
  version: number,
  context: ControllerContext,
): Steps<ControllerResult<AlterPartitionResponse>> {
  const { brokerId } = request;
  requireBroker(brokerId, request.brokerEpoch, context);
  const records: MetadataRecord[] = [];
  const topics: NonNullable<AlterPartitionResponse["topics"]>[number][] = [];
  for (const { topicId, partitions } of request.topics) {
    const topic = context.image.topicsById.get(topicId);
    const results = yield* mapInSteps(partitions, (proposal): Result => {
      const { partitionIndex } = proposal;
      if (topic === undefined) return { partitionIndex, errorCode: ErrorCode.UNKNOWN_TOPIC_ID };
      const members = membersOf(proposal, version);
      const result = alterOnePartition(brokerId, topic, proposal, members, records, context);
      return { partitionIndex, ...result };
    });
    topics.push({ topicId, partitions: results });
  }
  return { records, response: { topics } };
}

function membersOf({ newIsr, newIsrWithEpochs }: Proposal, version: number): readonly Member[] {
  if (version >= BROKER_EPOCHS_VERSION) return newIsrWithEpochs;
  return newIsr.map((brokerId) => ({ brokerId, brokerEpoch: ANY_EPOCH }));
}

function alterOnePartition(
  brokerId: number,
  topic: TopicImage,
  proposal: Proposal,
  members: readonly Member[],
  records: MetadataRecord[],
  context: ControllerContext,
): Result {
  const { partitionIndex, leaderRecoveryState } = proposal;
  const partition = topic.partitions[partitionIndex];
  if (partition === undefined) return { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION };
  if (members.length === 0 && isIsrRemoval(leaderRecoveryState)) {
    return removeFromIsr(brokerId, topic, proposal, records, context);
  }
  const problem = validateProposal(brokerId, partition, proposal, members, context.image);
  if (problem !== ErrorCode.NONE) return { errorCode: problem };
  const record = changePartition(partition, {
    isr: members.map((member) => member.brokerId),
    leaderRecoveryState,
    election: isUncleanElectionEnabled(topic.name, context) ? "unclean" : "online",
  }, changeContext(topic, partitionIndex, context));
  if (record !== null) records.push(record);
  const updated = record === null ? partition : changedPartition(partition, record.data);
  // The sender nominated another replica or completed a reassignment that removes it. It learns the
  // new state from the metadata log.
  if (updated.leader !== brokerId) return { errorCode: ErrorCode.NEW_LEADER_ELECTED };
  return resultOf(updated);
}

/** Handles an `IsrRemoval`. The ISR is not part of the request, so its partition epoch may be stale. */
function removeFromIsr(
  sender: number,
  topic: TopicImage,
  { partitionIndex, leaderEpoch, leaderRecoveryState: removal }: Proposal,
  records: MetadataRecord[],
  context: ControllerContext,
): Result {
  const partition = topic.partitions[partitionIndex];
  if (leaderEpoch !== partition.leaderEpoch) return { errorCode: ErrorCode.FENCED_LEADER_EPOCH };
  if (!partition.replicas.includes(sender)) return { errorCode: ErrorCode.INVALID_REQUEST };
  const partitionContext = changeContext(topic, partitionIndex, context);
  const removesLeader = removal === IsrRemoval.INCOMPLETE_LEADER;
  const removed = removesLeader ? partition.leader : sender;
  const isr = partition.isr.filter((replica) => replica !== removed);
  // An incomplete leader needs no successor in the ISR: the ELR or a log comparison provides one.
  const hasSuccessor = isr.some(partitionContext.isAcceptableLeader) ||
    (removesLeader && partitionContext.elrEnabled && !partitionContext.usesKafkaRules);
  if (removed === NO_LEADER || (partition.isr.includes(removed) && !hasSuccessor)) {
    return { errorCode: ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE };
  }
  // Several full or stalled replicas may leave concurrently, which would only stop all commits.
  const isNeeded = partition.isr.includes(removed) &&
    isr.length < Math.min(partitionContext.minIsr, partition.replicas.length);
  if (removal === IsrRemoval.UNWRITABLE && isNeeded) {
    return { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS };
  }
  const uncleanShutdownReplicas = removal === IsrRemoval.UNWRITABLE ? [] : [removed];
  const record = changePartition(partition, { isr, uncleanShutdownReplicas }, partitionContext);
  if (record === null) return resultOf(partition);
  records.push(record);
  return resultOf(changedPartition(partition, record.data));
}

function resultOf(updated: PartitionImage): Result {
  return {
    leaderId: updated.leader,
    leaderEpoch: updated.leaderEpoch,
    isr: updated.isr,
    leaderRecoveryState: updated.leaderRecoveryState,
    partitionEpoch: updated.partitionEpoch,
  };
}

/** Returns the error code for an invalid proposal, or NONE. */
function validateProposal(
  brokerId: number,
  partition: PartitionImage,
  { leaderEpoch, partitionEpoch, leaderRecoveryState }: Proposal,
  members: readonly Member[],
  image: MetadataImage,
): number {
  // The leader has newer state than this controller, so this controller is no longer active.
  if (leaderEpoch > partition.leaderEpoch || partitionEpoch > partition.partitionEpoch) {
    return ErrorCode.NOT_CONTROLLER;
  }
  if (leaderEpoch < partition.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
  // After comparing logs, a candidate nominates the leader as the only member of the ISR (ADR 11).
  const isNomination = recoveryCandidates(partition).includes(brokerId) && members.length === 1;
  if (brokerId !== partition.leader && !isNomination) return ErrorCode.INVALID_REQUEST;
  if (partitionEpoch < partition.partitionEpoch) return ErrorCode.INVALID_UPDATE_VERSION;
  const ids = new Set(members.map((member) => member.brokerId));
  const isValidIsr = ids.size === members.length && ids.isSubsetOf(new Set(partition.replicas));
  if (!isValidIsr || !(isNomination || ids.has(brokerId))) return ErrorCode.INVALID_REQUEST;
  if (isNomination && !isInOnlineDirectory(image, partition, members[0].brokerId)) {
    return ErrorCode.INELIGIBLE_REPLICA;
  }
  // The leader may not know yet that the follower's disk has failed. Kafka does not check this.
  const added = [...ids].filter((id) => !partition.isr.includes(id));
  if (!added.every((id) => isInOnlineDirectory(image, partition, id))) {
    return ErrorCode.INELIGIBLE_REPLICA;
  }
  if (leaderRecoveryState === LeaderRecoveryState.RECOVERING) {
    const mayRecover = partition.leaderRecoveryState === LeaderRecoveryState.RECOVERING;
    if (!mayRecover || ids.size > 1) return ErrorCode.INVALID_REQUEST;
  }
  // The follower that the leader saw fetching must be the currently registered, active incarnation.
  return members.every((member) => isEligibleForIsr(image, member.brokerId, member.brokerEpoch))
    ? ErrorCode.NONE
    : ErrorCode.INELIGIBLE_REPLICA;
}
