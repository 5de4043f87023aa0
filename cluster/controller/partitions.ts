/**
 * Controller operations for ElectLeaders (43), AlterPartitionReassignments (45) and
 * ListPartitionReassignments (46).
 */
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { boundedTopicName } from "../../storage/topic_partition.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type {
  ElectLeadersRequest,
  ElectLeadersResponse,
} from "../../protocol/messages/43_elect_leaders.ts";
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../protocol/messages/45_alter_partition_reassignments.ts";
import type {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../protocol/messages/46_list_partition_reassignments.ts";
import {
  isActive,
  LeaderRecoveryState,
  NO_LEADER,
  type PartitionImage,
  type TopicImage,
} from "../image/metadata_image.ts";
import { changedPartition } from "../image/partition_image.ts";
import { isElrEnabled } from "../features.ts";
import {
  changePartition,
  isUncleanElectionPending,
  type PartitionTarget,
} from "../partition_change.ts";
import {
  type ApiError,
  apiError,
  apiErrorOf,
  checkRecordLimit,
  type ControllerContext,
  type ControllerResult,
  NO_ERROR,
} from "./operation.ts";
import { changeContext, partitionsOf } from "./partition_updates.ts";
import { checkManualAssignment } from "./topics.ts";
import { isUncleanElectionEnabled } from "./topic_config_values.ts";

const ElectionType = { PREFERRED: 0, UNCLEAN: 1 } as const;

/** Handles ElectLeaders for the given partitions, or for all partitions if the list is null. */
export function* electLeaders(
  request: ElectLeadersRequest,
  context: ControllerContext,
): Steps<ControllerResult<ElectLeadersResponse>> {
  const { electionType } = request;
  if (electionType !== ElectionType.PREFERRED && electionType !== ElectionType.UNCLEAN) {
    throw new KafkaError("INVALID_REQUEST", `Unknown election type ${electionType}`);
  }
  const unclean = electionType === ElectionType.UNCLEAN;
  const records: MetadataRecord[] = [];
  const elect = (topic: string, partitionId: number) => {
    const { record, error } = electLeader(boundedTopicName(topic), partitionId, unclean, context);
    if (record !== null) records.push(record);
    return { partitionId, ...error };
  };
  const isAll = request.topicPartitions === null;
  const requested = request.topicPartitions ?? (yield* mapInSteps(
    context.image.topicsByName.values(),
    ({ name, partitions }) => ({ topic: name, partitions: [...partitions.keys()] }),
  ));
  const replicaElectionResults = [];
  for (const { topic, partitions } of requested) {
    const results = yield* mapInSteps(partitions, (i) => elect(topic, i));
    const partitionResult = results.filter(({ errorCode }) =>
      !isAll || errorCode !== ELECTION_NOT_NEEDED
    );
    replicaElectionResults.push({ topic, partitionResult });
    yield;
  }
  checkRecordLimit(records);
  return { records, response: { replicaElectionResults } };
}

const ELECTION_NOT_NEEDED = apiError("ELECTION_NOT_NEEDED").errorCode;

function electLeader(
  topicName: string,
  partitionId: number,
  unclean: boolean,
  context: ControllerContext,
): { record: MetadataRecord | null; error: ApiError } {
  const topic = context.image.topicsByName.get(topicName);
  const partition = topic?.partitions[partitionId];
  if (topic === undefined || partition === undefined) {
    const subject = topic === undefined
      ? `topic as ${topicName}`
      : `partition as ${topicName}-${partitionId}`;
    return { record: null, error: apiError("UNKNOWN_TOPIC_OR_PARTITION", `No such ${subject}`) };
  }
  const isNotNeeded = unclean
    ? partition.leader !== NO_LEADER
    : partition.leader === partition.replicas[0];
  if (isNotNeeded) return { record: null, error: apiError("ELECTION_NOT_NEEDED") };
  const target: PartitionTarget = { election: unclean ? "unclean" : "preferred" };
  const record = changePartition(partition, target, changeContext(topic, partitionId, context));
  if (record !== null || (unclean && isUncleanElectionPending(partition))) {
    return { record, error: NO_ERROR };
  }
  const name = unclean ? "ELIGIBLE_LEADERS_NOT_AVAILABLE" : "PREFERRED_LEADER_NOT_AVAILABLE";
  return { record: null, error: apiError(name) };
}

type ReassignablePartition =
  AlterPartitionReassignmentsRequest["topics"][number]["partitions"][number];

/** Handles AlterPartitionReassignments. Each partition succeeds or fails independently. */
export function* alterPartitionReassignments(
  request: AlterPartitionReassignmentsRequest,
  context: ControllerContext,
): Steps<ControllerResult<AlterPartitionReassignmentsResponse>> {
  const { allowReplicationFactorChange } = request;
  const records: MetadataRecord[] = [];
  const changed = new Set<PartitionImage>();
  const reassignPartition = (
    topicName: string,
    requested: ReassignablePartition,
  ): ApiError => {
    try {
      const { topic, partition } = requirePartition(
        topicName,
        requested.partitionIndex,
        context,
      );
      // Each record is a difference from the same image, so two for one partition would conflict.
      if (changed.has(partition)) {
        throw new KafkaError(
          "INVALID_REQUEST",
          `Duplicate partition ${topicName}-${requested.partitionIndex} in the request.`,
        );
      }
      const target = requested.replicas === null
        ? canceledReassignment(topic, partition, context)
        : reassignment(partition, requested.replicas, allowReplicationFactorChange, context);
      const partitionContext = changeContext(topic, requested.partitionIndex, context);
      const record = changePartition(partition, target, partitionContext);
      // The adding replicas may be the only live ones.
      if (
        record?.data.leader === NO_LEADER && partition.leader !== NO_LEADER &&
        !isUncleanElectionPending(changedPartition(partition, record.data))
      ) {
        throw new KafkaError(
          "INVALID_REPLICA_ASSIGNMENT",
          "The partition would be left without a leader: start one of its other replicas first.",
        );
      }
      if (record === null) return NO_ERROR;
      records.push(record);
      changed.add(partition);
      return NO_ERROR;
    } catch (error) {
      return apiErrorOf(error);
    }
  };
  const responses = [];
  for (const { name, partitions: requestedPartitions } of request.topics) {
    const partitions = yield* mapInSteps(requestedPartitions, (requested) => ({
      partitionIndex: requested.partitionIndex,
      ...reassignPartition(boundedTopicName(name), requested),
    }));
    responses.push({ name, partitions });
    yield;
  }
  checkRecordLimit(records);
  return { records, response: { allowReplicationFactorChange, errorMessage: null, responses } };
}

function requirePartition(
  topicName: string,
  partitionId: number,
  { image }: ControllerContext,
): { topic: TopicImage; partition: PartitionImage } {
  const topic = image.topicsByName.get(topicName);
  const partition = topic?.partitions[partitionId];
  if (topic !== undefined && partition !== undefined) return { topic, partition };
  throw new KafkaError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    topic === undefined
      ? `Unable to find a topic named ${topicName}.`
      : `Unable to find partition ${topicName}:${partitionId}.`,
  );
}

export function isReassigning({ addingReplicas, removingReplicas }: PartitionImage): boolean {
  return addingReplicas.length > 0 || removingReplicas.length > 0;
}

/** Reverts to the original replicas: drops the adding replicas and keeps the removing ones. */
function canceledReassignment(
  topic: TopicImage,
  partition: PartitionImage,
  context: ControllerContext,
): PartitionTarget {
  if (!isReassigning(partition)) throw new KafkaError("NO_REASSIGNMENT_IN_PROGRESS");
  const isOriginalReplica = (replica: number) => !partition.addingReplicas.includes(replica);
  const replicas = partition.replicas.filter(isOriginalReplica);
  let isr = partition.isr.filter(isOriginalReplica);
  const uncleanAllowed = isUncleanElectionEnabled(topic.name, context);
  let { leaderRecoveryState } = partition;
  // An eligible leader replica has all committed records, so electing it is clean.
  if (isr.length === 0 && !partition.elr.some(isOriginalReplica)) {
    if (!uncleanAllowed) {
      throw new KafkaError(
        "INVALID_REPLICA_ASSIGNMENT",
        "Unable to revert partition assignment for " +
          `${topic.name}:${topic.partitions.indexOf(partition)} because it would require an ` +
          "unclean leader election.",
      );
    }
    const alive = replicas.filter((replica) => isActive(context.image, replica));
    // Several live replicas compare their logs instead.
    if (alive.length < 2 || !isElrEnabled(context.image)) {
      isr = [alive[0] ?? replicas[0]];
      // An election from this ISR would pass for a clean one, and skip the check of the remote log.
      leaderRecoveryState = LeaderRecoveryState.RECOVERING;
    }
  }
  const election = uncleanAllowed ? "unclean" : "online";
  return { isr, replicas, removing: [], adding: [], election, leaderRecoveryState };
}

function reassignment(
  partition: PartitionImage,
  requested: readonly number[],
  allowReplicationFactorChange: boolean,
  { image }: ControllerContext,
): PartitionTarget {
  checkManualAssignment(requested, undefined, image, partition.replicas);
  const stable = partition.replicas.filter((r) => !partition.removingReplicas.includes(r));
  if (!allowReplicationFactorChange && requested.length !== stable.length) {
    throw new KafkaError(
      "INVALID_REPLICATION_FACTOR",
      `The replication factor is changed from ${stable.length} to ${requested.length}`,
    );
  }
  // The target replaces a reassignment in progress. Kafka keeps parts of the earlier one, and then
  // removes replicas that the target names, or waits forever for a replica that it is removing.
  const { replicas, addingReplicas, isr, elr, lastKnownElr } = partition;
  const isNew = (replica: number) =>
    !replicas.includes(replica) || addingReplicas.includes(replica);
  const mayHaveAllRecords = new Set([...isr, ...elr, ...lastKnownElr]);
  // A replica that was still catching up holds nothing that is needed, so it is dropped immediately.
  const removing = replicas
    .filter((r) => !requested.includes(r) && (!isNew(r) || mayHaveAllRecords.has(r)))
    .sort((a, b) => a - b);
  const adding = requested.filter(isNew).sort((a, b) => a - b);
  return { replicas: [...requested, ...removing], removing, adding };
}

/**
 * Handles ListPartitionReassignments for the given topics, or for all topics if the list is null.
 */
export function listPartitionReassignments(
  request: ListPartitionReassignmentsRequest,
  { image }: ControllerContext,
): ListPartitionReassignmentsResponse {
  const ongoing = (topic: TopicImage, indexes: readonly number[]) => {
    const partitions = indexes
      .filter((i) => topic.partitions[i] !== undefined && isReassigning(topic.partitions[i]))
      .map((partitionIndex) => {
        const { replicas, addingReplicas, removingReplicas } = topic.partitions[partitionIndex];
        return { partitionIndex, replicas, addingReplicas, removingReplicas };
      });
    return partitions.length === 0 ? [] : [{ name: topic.name, partitions }];
  };
  const topics = request.topics === null
    ? [...image.topicsById.values()].flatMap((topic) =>
      ongoing(topic, [...topic.partitions.keys()])
    )
    : request.topics.flatMap(({ name, partitionIndexes }) => {
      const topic = image.topicsByName.get(name);
      return topic === undefined ? [] : ongoing(topic, partitionIndexes);
    });
  return { errorMessage: null, topics };
}

/**
 * Marks a broker's uncleanly elected leaders as RECOVERED, which makes their logs authoritative.
 */
export function markRecovered(
  brokerId: number,
  context: ControllerContext,
): ControllerResult<null> {
  const records: MetadataRecord[] = [];
  for (const [topic, partitionId, partition] of partitionsOf(context.image)) {
    const recovering = partition.leaderRecoveryState === LeaderRecoveryState.RECOVERING;
    if (partition.leader !== brokerId || !recovering) continue;
    const target = { leaderRecoveryState: LeaderRecoveryState.RECOVERED };
    const record = changePartition(partition, target, changeContext(topic, partitionId, context));
    if (record !== null) records.push(record);
  }
  return { records, response: null };
}
