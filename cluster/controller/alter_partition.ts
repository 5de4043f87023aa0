/**
 * AlterPartition (56) as the controller decides it: a leader proposes who is in sync with it (KIP-497).
 * Whoever is fenced, stopping, or an earlier incarnation of a broker gets in by no leader's word
 * (KIP-841, KIP-903).
 */
import { mapInSteps, type Steps } from "../../lib/async/pacer.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from "../../protocol/messages/56_alter_partition.ts";
import { isInOnlineDirectory } from "../directory_ids.ts";
import {
  candidatesOf,
  LeaderRecoveryState,
  mayBeInSync,
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
} from "../image/metadata_image.ts";
import { changedPartition } from "../image/partition_image.ts";
import { changePartition } from "../partition_change.ts";
import { requireBroker } from "./brokers.ts";
import type { ControllerContext, Decision } from "./operation.ts";
import { changeContext } from "./partition_updates.ts";
import { isUncleanElectionEnabled } from "./topic_config_values.ts";

/** From it on the members of the in-sync set come with their broker epochs (KIP-903). */
const BROKER_EPOCHS_VERSION = 3;
/** Whichever incarnation of a broker there is. */
const ANY_EPOCH = -1;

type Proposal = AlterPartitionRequest["topics"][number]["partitions"][number];
type Result = NonNullable<
  NonNullable<AlterPartitionResponse["topics"]>[number]["partitions"]
>[number];

/** A replica that is to be in sync. */
interface Member {
  readonly brokerId: number;
  readonly brokerEpoch: number;
}

/**
 * Decides AlterPartition, partition by partition: after the restart of a broker, these may be all that it has.
 * Throws STALE_BROKER_EPOCH.
 */
export function* alterPartition(
  request: AlterPartitionRequest,
  version: number,
  context: ControllerContext,
): Steps<Decision<AlterPartitionResponse>> {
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
      const result = decideOne(brokerId, topic, proposal, members, records, context);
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

function decideOne(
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
  const problem = problemOf(brokerId, partition, proposal, members, context.image);
  if (problem !== ErrorCode.NONE) return { errorCode: problem };
  const record = changePartition(partition, {
    isr: members.map((member) => member.brokerId),
    leaderRecoveryState,
    election: isUncleanElectionEnabled(topic.name, context) ? "unclean" : "online",
  }, changeContext(topic, partitionIndex, context));
  if (record !== null) records.push(record);
  const now = record === null ? partition : changedPartition(partition, record.data);
  // It nominated another replica, or completed a reassignment that removes it: it has to learn the rest from the metadata.
  if (now.leader !== brokerId) return { errorCode: ErrorCode.NEW_LEADER_ELECTED };
  return {
    leaderId: now.leader,
    leaderEpoch: now.leaderEpoch,
    isr: now.isr,
    leaderRecoveryState: now.leaderRecoveryState,
    partitionEpoch: now.partitionEpoch,
  };
}

/** Why a proposal is refused, or NONE. */
function problemOf(
  brokerId: number,
  partition: PartitionImage,
  { leaderEpoch, partitionEpoch, leaderRecoveryState }: Proposal,
  members: readonly Member[],
  image: MetadataImage,
): number {
  // The leader knows more than this controller, which then is no longer the active one.
  if (leaderEpoch > partition.leaderEpoch || partitionEpoch > partition.partitionEpoch) {
    return ErrorCode.NOT_CONTROLLER;
  }
  if (leaderEpoch < partition.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
  // After comparing logs, a candidate nominates the leader as the only member of the ISR (ADR 11).
  const isNomination = candidatesOf(partition).includes(brokerId) && members.length === 1;
  if (brokerId !== partition.leader && !isNomination) return ErrorCode.INVALID_REQUEST;
  if (partitionEpoch < partition.partitionEpoch) return ErrorCode.INVALID_UPDATE_VERSION;
  const ids = new Set(members.map((member) => member.brokerId));
  const isSet = ids.size === members.length && ids.isSubsetOf(new Set(partition.replicas));
  if (!isSet || !(isNomination || ids.has(brokerId))) return ErrorCode.INVALID_REQUEST;
  if (isNomination && !isInOnlineDirectory(image, partition, members[0].brokerId)) {
    return ErrorCode.INELIGIBLE_REPLICA;
  }
  if (leaderRecoveryState === LeaderRecoveryState.RECOVERING) {
    const mayRecover = partition.leaderRecoveryState === LeaderRecoveryState.RECOVERING;
    if (!mayRecover || ids.size > 1) return ErrorCode.INVALID_REQUEST;
  }
  // What the leader has seen fetching must be the broker that the controller knows to live.
  return members.every((member) => mayBeInSync(image, member.brokerId, member.brokerEpoch))
    ? ErrorCode.NONE
    : ErrorCode.INELIGIBLE_REPLICA;
}
