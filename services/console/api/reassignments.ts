/** Schemas for drains, rebalances, leader elections, reassignment progress and throttles. */
import { z } from "zod";
import { Reassignment } from "./activity.ts";
import {
  Count,
  listOf,
  Notice,
  PartitionIndex,
  planFields,
  Timestamp,
  TopicName,
} from "./common.ts";

/** The maximum number of partitions that a response lists. Counts include the others. */
export const LISTED_PARTITIONS_MAX = 1_000;

/** The lowest throttle, in bytes per second. A lower value is almost certainly a missing unit. */
export const THROTTLE_BYTES_PER_SECOND_MIN = 1_000;

const BrokerId = z.number().int().min(0).max(0x7fffffff);
const BrokerIds = z.array(z.number().int());

const ThrottleRate = z.number().int().min(THROTTLE_BYTES_PER_SECOND_MIN).meta({
  description: "Maximum rate at which each broker sends, and receives, data for new replicas, in " +
    "bytes per second. The controller removes it when no reassignment is left",
  example: 50_000_000,
});

const planId = z.string().max(100).optional().meta({
  description: "The `planId` of a dry run; required unless this is a dry run. If the plan has " +
    "changed since then, the request fails with status 409 and changes nothing",
});

export const DrainBroker = z.strictObject({
  broker: BrokerId,
  throttleBytesPerSecond: ThrottleRate.optional(),
  planId,
}).meta({ id: "DrainBroker" });
export type DrainBroker = z.infer<typeof DrainBroker>;

export const RebalanceBrokers = z.strictObject({
  throttleBytesPerSecond: ThrottleRate.optional(),
  planId,
}).meta({ id: "RebalanceBrokers" });
export type RebalanceBrokers = z.infer<typeof RebalanceBrokers>;

export const ElectPreferredLeaders = z.strictObject({ planId })
  .meta({ id: "ElectPreferredLeaders" });
export type ElectPreferredLeaders = z.infer<typeof ElectPreferredLeaders>;

const BeforeAndAfter = z.object({ before: Count, after: Count }).meta({ id: "BeforeAndAfter" });

export const PlannedBroker = z.object({
  id: z.number().int(),
  rack: z.string().nullable(),
  isUp: z.boolean(),
  replicas: BeforeAndAfter,
  leaders: BeforeAndAfter,
  bytesIn: Count.nullable().meta({ description: "Bytes that it receives; null if unknown" }),
  bytesOut: Count.nullable().meta({ description: "Bytes that it sends; null if unknown" }),
}).meta({ id: "PlannedBroker" });
export type PlannedBroker = z.infer<typeof PlannedBroker>;

export const PlannedPartition = z.object({
  topic: z.string(),
  partition: PartitionIndex,
  before: BrokerIds,
  after: BrokerIds,
  leaderBefore: z.number().int(),
  leaderAfter: z.number().int(),
  bytesToCopy: Count.nullable(),
}).meta({ id: "PlannedPartition" });
export type PlannedPartition = z.infer<typeof PlannedPartition>;

/** The response to a drain, a rebalance and a leader election. */
export const ReassignmentPlan = z.object({
  ...planFields,
  planId: z.string().nullable().meta({ description: "Null if the operation is impossible" }),
  impossible: Notice.nullable().meta({
    description: "Why the operation cannot run. Only a dry run returns this; otherwise the " +
      "request fails with the same message",
  }),
  partitionsMoved: Count.meta({ description: "Partitions that get at least one new replica" }),
  partitionsChanged: Count.meta({
    description: "Partitions whose replicas, replica order or leader change; 0 if there is " +
      "nothing to do",
  }),
  newReplicas: Count,
  leaderChanges: Count,
  bytesToCopy: Count.nullable().meta({
    description:
      "Null if a size is unknown. Segments that are only in tiered storage are not copied",
  }),
  durationMsMin: Count.nullable().meta({
    description: "How long the busiest broker needs at the throttle; null without a throttle",
  }),
  brokers: z.array(PlannedBroker),
  partitions: z.array(PlannedPartition).meta({
    description: `The first ${LISTED_PARTITIONS_MAX} changed partitions`,
  }),
}).meta({ id: "ReassignmentPlan" });
export type ReassignmentPlan = z.infer<typeof ReassignmentPlan>;

const progressFields = {
  bytesCopied: Count.nullable().meta({ description: "Null if a broker did not report a size" }),
  bytesTotal: Count.nullable().meta({ description: "Grows while producers write" }),
  bytesPerSecond: Count.nullable().meta({
    description:
      "The recent copy rate, net of new writes; null until repeated requests to this node have measured it",
  }),
  etaMs: Count.nullable().meta({ description: "Null if unknown, or if there is no progress" }),
};

export const ReassignmentProgress = Reassignment.extend({
  leader: z.number().int().nullable(),
  ...progressFields,
  waitingFor: BrokerIds.meta({
    description: "Brokers that are down, and without which the reassignment cannot complete",
  }),
}).meta({ id: "ReassignmentProgress" });
export type ReassignmentProgress = z.infer<typeof ReassignmentProgress>;

export const ReassignmentSummary = z.object({
  operation: z.object({
    kind: z.enum(["drain", "rebalance"]),
    broker: z.number().int().nullable().meta({ description: "The broker that is being drained" }),
    startedAt: Timestamp,
  }).nullable().meta({ description: "Null if the reassignments were started in another way" }),
  partitionsLeft: Count,
  partitionsTotal: Count.meta({ description: "Includes the operation's completed partitions" }),
  ...progressFields,
  throttleBytesPerSecond: Count.nullable().meta({
    description: "Null if there is none, or if the caller lacks the DescribeConfigs permission",
  }),
  waitingFor: BrokerIds,
}).meta({ id: "ReassignmentSummary" });
export type ReassignmentSummary = z.infer<typeof ReassignmentSummary>;

export const ReassignmentList = listOf(ReassignmentProgress, "ReassignmentPage").extend({
  summary: ReassignmentSummary.nullable().meta({
    description: "Covers all reassignments, regardless of `q`; null if none is in progress",
  }),
}).meta({ id: "Reassignments" });
export type ReassignmentList = z.infer<typeof ReassignmentList>;

export const CancelReassignments = z.strictObject({
  partitions: z.array(z.strictObject({ topic: TopicName, partition: PartitionIndex }))
    .min(1).max(10_000).optional().meta({ description: "Partitions to cancel (default: all)" }),
}).meta({ id: "CancelReassignments" });
export type CancelReassignments = z.infer<typeof CancelReassignments>;

export const ReassignmentsCanceled = z.object({
  ...planFields,
  canceled: Count.meta({ description: "Partitions that revert to their original replicas" }),
  partitions: z.array(z.object({
    topic: z.string(),
    partition: PartitionIndex,
    before: BrokerIds,
    after: BrokerIds,
  })).meta({ description: `The first ${LISTED_PARTITIONS_MAX} of them` }),
}).meta({ id: "ReassignmentsCanceled" });
export type ReassignmentsCanceled = z.infer<typeof ReassignmentsCanceled>;

export const SetReassignmentThrottle = z.strictObject({
  throttleBytesPerSecond: ThrottleRate.nullable(),
}).meta({ id: "SetReassignmentThrottle" });
export type SetReassignmentThrottle = z.infer<typeof SetReassignmentThrottle>;

export const ReassignmentThrottleSet = z.object({
  ...planFields,
  before: Count.nullable(),
  after: Count.nullable(),
}).meta({ id: "ReassignmentThrottleSet" });
export type ReassignmentThrottleSet = z.infer<typeof ReassignmentThrottleSet>;

const throttleFields = {
  brokers: z.array(z.object({
    broker: z.number().int().nullable().meta({ description: "Null for the cluster-wide default" }),
    leaderBytesPerSecond: z.number().nullable(),
    followerBytesPerSecond: z.number().nullable(),
  })),
  topics: z.array(z.object({
    topic: z.string(),
    leaderReplicas: z.string().nullable().meta({ example: "0:1,0:2" }),
    followerReplicas: z.string().nullable(),
  })),
  missingBrokers: BrokerIds.meta({ description: "Brokers that did not report their rates" }),
};

/** Kafka's replication throttles (KIP-73), as set by kafka-reassign-partitions or an operator. */
export const ReplicationThrottles = z.object({
  ...throttleFields,
  isLeftover: z.boolean().meta({
    description: "Whether throttles are set although no reassignment is in progress",
  }),
}).meta({ id: "ReplicationThrottles" });
export type ReplicationThrottles = z.infer<typeof ReplicationThrottles>;

export const ReplicationThrottlesRemoved = z.object({ ...planFields, ...throttleFields })
  .meta({ id: "ReplicationThrottlesRemoved" });
export type ReplicationThrottlesRemoved = z.infer<typeof ReplicationThrottlesRemoved>;
