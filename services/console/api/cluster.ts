/** The cluster as a whole: `GET /cluster`, `/me`, `/history`. */
import { z } from "zod";
import { Count, MissingNodes, Notice, Timestamp, UnavailableCoordinators } from "./common.ts";

export const Role = z.enum(["view", "read", "write", "admin"]).meta({ id: "Role" });

export const Me = z.object({
  user: z.string().meta({ example: "User:ANONYMOUS" }),
  role: Role.meta({ description: "What may be asked for at most; each has all before it" }),
}).meta({ id: "Me" });
export type Me = z.infer<typeof Me>;

export const Disk = z.object({
  path: z.string(),
  error: z.string().nullable().meta({ description: "Why it cannot be used" }),
  bytes: Count.nullable().meta({ description: "Size of its logs; null if it is offline" }),
  totalBytes: Count.nullable(),
  usableBytes: Count.nullable(),
}).meta({ id: "Disk" });
export type Disk = z.infer<typeof Disk>;

export const Node = z.object({
  id: z.number().int(),
  host: z.string().nullable(),
  port: z.number().int().nullable(),
  rack: z.string().nullable(),
  isBroker: z.boolean(),
  isController: z.boolean().meta({ description: "Whether it votes on metadata" }),
  isActiveController: z.boolean(),
  state: z.enum(["serving", "fenced", "unreachable"]).meta({
    description: "A fenced node runs, or did, and does not serve clients",
  }),
  partitionsLed: Count,
  replicas: Count,
  bytes: Count.nullable(),
  disks: z.array(Disk),
  metadataLag: Count.nullable().meta({
    description: "Records of the metadata log that it has not got yet",
  }),
}).meta({ id: "Node" });
export type Node = z.infer<typeof Node>;

export const Cluster = z.object({
  clusterId: z.string(),
  nodeId: z.number().int().meta({ description: "The node that answers" }),
  version: z.string().meta({ description: "That node's release" }),
  nodes: z.array(Node),
  topics: Count,
  partitions: Count,
  groups: Count.nullable(),
  unavailableCoordinators: UnavailableCoordinators,
  bytes: Count.nullable().meta({ description: "Of all replicas" }),
  missingNodes: z.array(z.number().int()).meta({
    description:
      "Brokers with replicas of unknown size. If there are any, `bytes` is a lower bound",
  }),
  partitionsWithoutLeader: Count,
  partitionsUnderReplicated: Count,
  problems: z.array(Notice.extend({
    nodeId: z.number().int().nullable().meta({ description: "Null where it is the cluster's" }),
    since: Timestamp.nullable().meta({ description: "When it was seen first by this node" }),
  })).meta({ description: "Empty where all is well" }),
}).meta({ id: "Cluster" });
export type Cluster = z.infer<typeof Cluster>;

export const Availability = z.object({
  hasController: z.boolean().meta({
    description: "False if this node knows of no active controller, as after the quorum is lost",
  }),
  unavailableBrokers: z.array(z.number().int()).meta({
    description: "Brokers that are fenced or not responding",
  }),
  unavailablePartitionCount: Count.meta({
    description: "Partitions whose leader is offline or not responding, including internal topics",
  }),
}).meta({ id: "Availability" });
export type Availability = z.infer<typeof Availability>;

/** One point of the charts: per second, over the interval that ends there. */
export const Sample = z.object({
  timestamp: Timestamp,
  bytesIn: z.number(),
  bytesOut: z.number(),
  recordsIn: z.number(),
  requests: z.number(),
  errors: z.number(),
}).meta({ id: "Sample" });
export type Sample = z.infer<typeof Sample>;

export const History = z.object({
  intervalMs: Count,
  samples: z.array(Sample).meta({ description: "Of the last hour, oldest first" }),
  missingNodes: MissingNodes,
}).meta({ id: "History" });
export type History = z.infer<typeof History>;
