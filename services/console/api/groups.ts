/** Consumer groups: `/groups`. */
import { z } from "zod";
import {
  Count,
  dryRunQuery,
  Int64,
  listOf,
  listQuery,
  Notice,
  Offset,
  PartitionIndex,
  planFields,
  queryInteger,
  queryList,
  Timestamp,
  TopicName,
  UnavailableCoordinators,
} from "./common.ts";

export const GROUP_SORTS = ["groupId", "state", "members", "topics", "lag", "lagSeconds"] as const;

export const GroupsQuery = z.strictObject({
  ...listQuery(GROUP_SORTS),
  state: queryList(z.string().max(50), 20).optional().meta({ description: "Only these states" }),
  topic: TopicName.optional().meta({ description: "Only groups with offsets in this topic" }),
});

/** Whether a group catches up: seen over the last polls of this node, or null. */
export const Trend = z.enum(["growing", "steady", "shrinking"]).meta({ id: "Trend" });
export type Trend = z.infer<typeof Trend>;

export const TopicPartitions = z.object({ topic: z.string(), partitions: z.array(PartitionIndex) })
  .meta({ id: "TopicPartitions" });
export type TopicPartitions = z.infer<typeof TopicPartitions>;

const UnavailableGroupPartitions = z.array(TopicPartitions).meta({
  description: "Partitions with a committed offset whose leader is offline or not responding. " +
    "If there are any, lag is a lower bound, or null if nothing is known",
});

export const Group = z.object({
  groupId: z.string(),
  type: z.string().meta({ example: "Consumer" }),
  protocolType: z.string().meta({ example: "consumer" }),
  state: z.string().meta({ example: "Stable" }),
  coordinator: z.number().int(),
  members: Count.nullable(),
  topics: Count.nullable().meta({ description: "Topics with committed offsets" }),
  lag: Count.nullable().meta({ description: "Records that are not consumed yet" }),
  lagSeconds: z.number().nullable().meta({
    description: "How long the oldest of them has waited",
  }),
  trend: Trend.nullable(),
  unavailablePartitions: UnavailableGroupPartitions,
}).meta({ id: "Group" });
export type Group = z.infer<typeof Group>;
export const Groups = listOf(Group, "Groups").extend({
  unavailableCoordinators: UnavailableCoordinators,
}).meta({ id: "Groups" });
export type Groups = z.infer<typeof Groups>;

export const GroupMember = z.object({
  memberId: z.string(),
  instanceId: z.string().nullable(),
  clientId: z.string(),
  host: z.string(),
  rack: z.string().nullable(),
  epoch: z.number().int().nullable(),
  assignment: z.array(TopicPartitions).nullable().meta({
    description: "Null where the group's own protocol has it, as in Kafka Connect",
  }),
  target: z.array(TopicPartitions).nullable().meta({
    description: "What it is to have once all have changed over",
  }),
  subscribed: z.array(z.string()).nullable(),
  subscribedPattern: z.string().nullable(),
}).meta({ id: "GroupMember" });
export type GroupMember = z.infer<typeof GroupMember>;

export const GroupPartition = z.object({
  topic: z.string(),
  partition: PartitionIndex,
  committed: Offset.nullable(),
  metadata: z.string().nullable().meta({
    description: "What the consumer wrote beside the offset",
  }),
  beginning: Offset.nullable(),
  end: Offset.nullable(),
  lag: Count.nullable(),
  lagSeconds: z.number().nullable(),
  trend: Trend.nullable(),
  memberId: z.string().nullable(),
  problems: z.array(Notice).meta({ description: "Why it stands still, as far as can be told" }),
}).meta({ id: "GroupPartition" });
export type GroupPartition = z.infer<typeof GroupPartition>;

export const GroupDetails = Group.extend({
  assignor: z.string(),
  epoch: z.number().int().nullable(),
  memberDetails: z.array(GroupMember),
  partitions: z.array(GroupPartition),
  problems: z.array(Notice),
}).meta({ id: "GroupDetails" });
export type GroupDetails = z.infer<typeof GroupDetails>;

/** Of the group as a whole, at one time. */
export const GroupSample = z.object({ timestamp: Timestamp, lag: Count }).meta({
  id: "GroupSample",
});
export const GroupHistory = z.object({
  samples: z.array(GroupSample).meta({
    description: "Of the last hour, oldest first, as far back as the group's commits are known",
  }),
  unavailablePartitions: UnavailableGroupPartitions.meta({
    description: "If there are any, the total lag is unknown and `samples` is empty",
  }),
}).meta({ id: "GroupHistory" });
export type GroupHistory = z.infer<typeof GroupHistory>;

const where = {
  topic: TopicName.optional().meta({ description: "All topics of the group, unless given" }),
  partitions: z.array(PartitionIndex).min(1).max(100_000).optional().meta({
    description: "All partitions, unless given",
  }),
};

/** Where a group is to go on in some partitions. */
export const OffsetTarget = z.discriminatedUnion("to", [
  z.strictObject({ to: z.literal("earliest"), ...where }),
  z.strictObject({ to: z.literal("latest"), ...where }),
  z.strictObject({
    to: z.literal("offset"),
    ...where,
    offset: Offset,
    ifCommitted: Offset.nullable().optional().meta({
      description:
        "Only if the group is still there (null: at no offset); take both from a dry run",
    }),
  }),
  z.strictObject({
    to: z.literal("time"),
    ...where,
    timestamp: Timestamp.min(0).meta({ description: "The first record of this time or later" }),
  }),
  z.strictObject({
    to: z.literal("shift"),
    ...where,
    by: Int64.meta({ description: "Records forward; backward with a minus", example: "-100" }),
  }),
]).meta({ id: "OffsetTarget" });
export type OffsetTarget = z.infer<typeof OffsetTarget>;

export const SetOffsets = z.strictObject({ targets: z.array(OffsetTarget).min(1).max(10_000) })
  .meta({ id: "SetOffsets" });
export type SetOffsets = z.infer<typeof SetOffsets>;

export const GroupChangeQuery = z.strictObject({ ...dryRunQuery });

export const OffsetsSet = z.object({
  ...planFields,
  partitions: z.array(z.object({
    topic: z.string(),
    partition: PartitionIndex,
    before: Offset.nullable(),
    after: Offset,
    lag: Count.meta({ description: "Records that are then to be consumed" }),
  })),
}).meta({ id: "OffsetsSet" });
export type OffsetsSet = z.infer<typeof OffsetsSet>;

export const DeleteOffsetsQuery = z.strictObject({
  ...dryRunQuery,
  topic: TopicName,
  partition: queryList(queryInteger(0, 0x7fffffff)).optional(),
});

export const GroupDeleted = z.object({
  ...planFields,
  groupId: z.string(),
  partitions: z.array(z.object({
    topic: z.string(),
    partition: PartitionIndex,
    committed: Offset,
  })).meta({ description: "Offsets that are forgotten" }),
}).meta({ id: "GroupDeleted" });
export type GroupDeleted = z.infer<typeof GroupDeleted>;
