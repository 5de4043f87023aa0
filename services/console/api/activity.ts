/** Schemas for `/clients`, `/transactions` and `/reassignments`. */
import { z } from "zod";
import {
  Count,
  dryRunQuery,
  Int64,
  listOf,
  listQuery,
  MissingNodes,
  Offset,
  PartitionIndex,
  planFields,
  QueryFlag,
  Timestamp,
  TopicName,
  UnavailableCoordinators,
} from "./common.ts";
import { TopicPartitions } from "./groups.ts";

export const ClientsQuery = z.strictObject({
  ...listQuery([
    "clientId",
    "connections",
    "software",
    "host",
    "user",
    "produced",
    "fetched",
    "throttledMs",
  ]),
  internal: QueryFlag.optional().meta({
    description: "Include connections from the cluster's nodes",
  }),
});
const Flow = z.object({
  bytes: Count.meta({ description: "Total bytes across the open connections" }),
  topics: z.array(z.string()).meta({ description: "The first 16 topics" }),
}).meta({ id: "Flow" });
export const Client = z.object({
  clientId: z.string().nullable(),
  host: z.string(),
  user: z.string(),
  listener: z.string(),
  software: z.string().nullable().meta({ example: "apache-kafka-java 4.3.1" }),
  nodeIds: z.array(z.number().int()).meta({
    description: "Brokers that the client is connected to",
  }),
  connections: Count,
  produced: Flow,
  fetched: Flow,
  throttledMs: Count.meta({ description: "Total time that the client was throttled by quotas" }),
  metrics: z.record(z.string(), z.number()).meta({
    description: "The latest metrics that the client pushed (KIP-714)",
  }),
}).meta({ id: "Client" });
export type Client = z.infer<typeof Client>;
export const Clients = listOf(Client, "Clients").extend({
  missingNodes: MissingNodes,
}).meta({ id: "ClientList" });
export type Clients = z.infer<typeof Clients>;

export const TransactionsQuery = z.strictObject({
  ...listQuery(["transactionalId", "state", "durationMs"]),
});
export const Transaction = z.object({
  transactionalId: z.string(),
  state: z.string().meta({ example: "Ongoing" }),
  coordinator: z.number().int(),
  producerId: Int64,
  producerEpoch: z.number().int().nullable(),
  startedAt: Timestamp.nullable(),
  durationMs: Count.nullable().meta({
    description: "How long the transaction has been open; null once it has completed",
  }),
  timeoutMs: Count.nullable(),
  topics: z.array(TopicPartitions),
}).meta({ id: "Transaction" });
export type Transaction = z.infer<typeof Transaction>;
export const Transactions = listOf(Transaction, "Transactions").extend({
  unavailableCoordinators: UnavailableCoordinators,
}).meta({ id: "Transactions" });
export type Transactions = z.infer<typeof Transactions>;
export const TransactionAborted = z.object({ ...planFields, transaction: Transaction })
  .meta({ id: "TransactionAborted" });
export type TransactionAborted = z.infer<typeof TransactionAborted>;

export const OpenTransaction = z.object({
  topic: z.string(),
  partition: PartitionIndex,
  startOffset: Offset,
  producerId: Int64,
  producerEpoch: z.number().int(),
  coordinatorEpoch: z.number().int(),
  transactionalId: z.string().nullable(),
  reason: z.enum(["live", "mirrored", "coordinatorUnavailable", "notAuthorized", "markerOverdue"])
    .nullable().meta({ description: "Why it is not provably hanging; null if it hangs" }),
}).meta({ id: "OpenTransaction" });
export type OpenTransaction = z.infer<typeof OpenTransaction>;
export const HangingTransactions = z.object({
  hanging: z.array(OpenTransaction),
  unknown: z.array(OpenTransaction),
  unchecked: z.array(TopicPartitions.extend({ error: z.string() })),
}).meta({ id: "HangingTransactions" });
export type HangingTransactions = z.infer<typeof HangingTransactions>;
export const HangingAborted = z.object({ ...planFields, transaction: OpenTransaction })
  .meta({ id: "HangingAborted" });
export type HangingAborted = z.infer<typeof HangingAborted>;

export const ReassignmentsQuery = z.strictObject({ ...listQuery(["topic"]) });
export const Reassignment = z.object({
  topic: z.string(),
  partition: PartitionIndex,
  replicas: z.array(z.number().int()),
  adding: z.array(z.number().int()),
  removing: z.array(z.number().int()),
}).meta({ id: "Reassignment" });
export type Reassignment = z.infer<typeof Reassignment>;

export const ActivityChangeQuery = z.strictObject({ ...dryRunQuery });
export const Reassign = z.strictObject({
  partitions: z.array(z.strictObject({
    topic: TopicName,
    partition: PartitionIndex,
    replicas: z.array(z.number().int().min(0).max(0x7fffffff)).min(1).max(1_000).nullable().meta({
      description:
        "Target replicas, with the preferred leader first; null cancels an ongoing reassignment",
    }),
  })).min(1).max(10_000),
}).meta({ id: "Reassign" });
export type Reassign = z.infer<typeof Reassign>;
export const Reassigned = z.object({
  ...planFields,
  partitions: z.array(z.object({
    topic: z.string(),
    partition: PartitionIndex,
    before: z.array(z.number().int()),
    after: z.array(z.number().int()),
  })),
}).meta({ id: "Reassigned" });
export type Reassigned = z.infer<typeof Reassigned>;
