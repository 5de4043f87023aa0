/** Schemas for `/brokers` and `/partitions`. */
import { z } from "zod";
import { Issue, Node } from "./cluster.ts";
import {
  Count,
  listOf,
  listQuery,
  PartitionIndex,
  queryInteger,
  queryList,
  Timestamp,
} from "./common.ts";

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

export const DamagedReplica = z.object({
  topic: z.string(),
  partition: PartitionIndex,
  state: z.enum(["repairing", "waiting", "lost"]).meta({
    description: "`waiting`: the repair is retried. `lost`: no replica has an intact copy.",
  }),
  file: z.string(),
  offsets: z.string().meta({ description: "Empty if no record is known to be affected" }),
  remedy: z.string(),
}).meta({ id: "DamagedReplica" });
export type DamagedReplica = z.infer<typeof DamagedReplica>;

export const BrokerStorage = z.object({
  nodeId: z.number().int(),
  damagedLogs: Count.meta({ description: "Damaged replicas, including the metadata log" }),
  damaged: z.array(DamagedReplica).meta({ description: "Up to 20 replicas in each state" }),
  repairs: Count.meta({ description: "Completed since the broker started" }),
  isScrubbingEnabled: z.boolean(),
  lastScrub: Timestamp.nullable(),
  fullDirectories: z.array(z.string()),
  stalledDirectories: z.array(z.string()),
}).meta({ id: "BrokerStorage" });
export type BrokerStorage = z.infer<typeof BrokerStorage>;

export const BrokerBuild = z.object({
  nodeId: z.number().int(),
  version: z.string(),
  commit: z.string().nullable().meta({
    description: "The full hash, with `-dirty` if the source was modified. Null if it is unknown",
  }),
}).meta({ id: "BrokerBuild" });
export type BrokerBuild = z.infer<typeof BrokerBuild>;

export const Brokers = z.object({
  nodes: z.array(Node),
  hasController: z.boolean().meta({
    description: "If false, the counts are from the last metadata that this node received",
  }),
  quorum: Quorum.nullable().meta({ description: "Null if no active controller responded" }),
  issues: z.array(Issue).meta({ description: "As in `GET /cluster`" }),
  storage: z.array(BrokerStorage).meta({ description: "Omits brokers that did not report it" }),
  builds: z.array(BrokerBuild).meta({
    description: "Omits brokers that did not respond, or whose release does not report its build",
  }),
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
