/** Schemas for `/brokers` and `/partitions`. */
import { z } from "zod";
import { Issue, Node } from "./cluster.ts";
import { Count, listOf, listQuery, PartitionIndex, queryInteger, queryList } from "./common.ts";

const NodeIds = z.array(z.number().int());

export const QuorumMember = z.object({
  id: z.number().int(),
  directoryId: z.string().nullable().meta({ description: "Null for a static voter" }),
  role: z.enum(["leader", "voter", "observer"]),
  logEndOffset: Count.nullable().meta({ description: "Null if it has not fetched in this epoch" }),
  lag: Count.nullable().meta({ description: "Metadata records that it has not replicated yet" }),
  lastFetchAgeMs: Count.nullable(),
  isFetching: z.boolean().meta({ description: "Whether it has fetched in the last few seconds" }),
}).meta({ id: "QuorumMember" });
export type QuorumMember = z.infer<typeof QuorumMember>;

export const Quorum = z.object({
  leaderId: z.number().int(),
  epoch: z.number().int(),
  members: z.array(QuorumMember).meta({ description: "The voters, followed by the observers" }),
}).meta({ id: "Quorum" });
export type Quorum = z.infer<typeof Quorum>;

export const Brokers = z.object({
  nodes: z.array(Node),
  hasController: z.boolean().meta({
    description: "If false, the counts are from the last metadata that this node received",
  }),
  quorum: Quorum.nullable().meta({ description: "Null if no active controller responded" }),
  issues: z.array(Issue).meta({ description: "As in `GET /cluster`" }),
}).meta({ id: "Brokers" });
export type Brokers = z.infer<typeof Brokers>;

export const PartitionState = z.enum([
  "unavailable",
  "underReplicated",
  "reassigning",
  "notPreferredLeader",
  "healthy",
]).meta({ id: "PartitionState", description: "The first of these values that applies" });
export type PartitionState = z.infer<typeof PartitionState>;

export const ClusterPartitionsQuery = z.strictObject({
  ...listQuery(["topic"]),
  state: queryList(PartitionState).optional().meta({ description: "Return only these states" }),
  broker: queryList(queryInteger(0, 0x7fffffff)).optional().meta({
    description: "Return only partitions with a replica on one of these brokers",
  }),
});

export const ClusterPartition = z.object({
  topic: z.string(),
  partition: PartitionIndex,
  state: PartitionState,
  leader: z.number().int().nullable().meta({ description: "Null if it is unavailable" }),
  replicas: NodeIds,
  outOfSync: NodeIds.meta({
    description: "Replicas that are down or outside the ISR, except new ones of a reassignment",
  }),
}).meta({ id: "ClusterPartition" });
export type ClusterPartition = z.infer<typeof ClusterPartition>;

export const ClusterPartitions = listOf(ClusterPartition, "ClusterPartitions");
export type ClusterPartitions = z.infer<typeof ClusterPartitions>;
