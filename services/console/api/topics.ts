/** Schemas for topics: `/topics`. */
import { z } from "zod";
import {
  Count,
  dryRunQuery,
  Int64,
  listOf,
  listQuery,
  Offset,
  PartitionIndex,
  planFields,
  QueryFlag,
  queryInteger,
  queryList,
  Timestamp,
  TopicName,
  UnavailableCoordinators,
  UnavailablePartitions,
} from "./common.ts";
import { Config, ConfigChange, ConfigValues } from "./configs.ts";
import { dataLossFields } from "./data_loss.ts";
import { TopicMirror } from "./mirror.ts";
import { PartitionTiering, TopicTiering } from "./tiering.ts";

export const TOPIC_SORTS = [
  "name",
  "partitions",
  "replicationFactor",
  "records",
  "bytes",
  "recordsPerSecond",
  "groups",
  "lagSeconds",
] as const;

export const TopicHealth = z.enum(["under-replicated", "offline"]);
export type TopicHealth = z.infer<typeof TopicHealth>;

export const TopicsQuery = z.strictObject({
  ...listQuery(TOPIC_SORTS),
  internal: QueryFlag.optional().meta({ description: "Include internal topics" }),
  schemas: QueryFlag.optional().meta({
    description: "false: omit the schema registry's topic `_schemas` like an internal topic",
  }),
  health: TopicHealth.optional().meta({
    description:
      "Return only topics that have a partition in this state, including internal topics",
  }),
  quick: QueryFlag.optional().meta({
    description: "Return null for group and size data that is not available quickly",
  }),
});

/** The consumer group with the highest lag on a topic. */
export const SlowestGroup = z.object({
  groupId: z.string(),
  lag: Count.nullable().meta({ description: "Consumer lag in records" }),
  lagSeconds: z.number().nullable(),
}).meta({ id: "SlowestGroup" });

export const Topic = z.object({
  name: z.string(),
  id: z.string(),
  isInternal: z.boolean(),
  partitions: Count,
  replicationFactor: Count,
  cleanupPolicy: z.string().nullable().meta({
    description: "The effective `cleanup.policy`; null if unknown",
    example: "compact,delete",
  }),
  withoutLeader: Count.meta({ description: "Number of offline partitions (without a leader)" }),
  underReplicated: Count.meta({ description: "Number of under-replicated partitions" }),
  unavailablePartitions: UnavailablePartitions,
  unavailableCoordinators: UnavailableCoordinators,
  records: Count.nullable().meta({
    description:
      "End offsets minus start offsets. Compacted and transactional topics hold fewer records " +
      "than this",
  }),
  bytes: Count.nullable().meta({ description: "Size on disk, counting one replica per partition" }),
  tiering: TopicTiering.nullable().meta({
    description: "Null if the topic is not tiered, or if `quick` omitted it",
  }),
  mirror: TopicMirror.nullable().meta({
    description: "Null unless a mirror created the topic, or if its configs are unavailable",
  }),
  recordsPerSecond: z.number().nullable().meta({
    description: "Null until two samples have been taken, and while a partition is unavailable",
  }),
  groups: Count.nullable().meta({
    description: "Groups that have committed offsets for it; null if unknown",
  }),
  slowestGroup: SlowestGroup.nullable(),
}).meta({ id: "Topic" });
export type Topic = z.infer<typeof Topic>;
export const Topics = listOf(Topic, "Topics");
export type Topics = z.infer<typeof Topics>;

export const Partition = z.object({
  partition: PartitionIndex,
  leader: z.number().int().nullable(),
  leaderEpoch: z.number().int(),
  replicas: z.array(z.number().int()),
  inSync: z.array(z.number().int()),
  offline: z.array(z.number().int()),
  beginning: Offset.nullable(),
  end: Offset.nullable().meta({ description: "End offset: the offset of the next record" }),
  lastStable: Offset.nullable().meta({
    description: "Last stable offset (LSO); read_committed consumers do not read past it",
  }),
  bytes: Count.nullable(),
  tiering: PartitionTiering.nullable().meta({ description: "Null if the topic is not tiered" }),
}).meta({ id: "Partition" });
export type Partition = z.infer<typeof Partition>;

export const TopicDetails = Topic.extend({
  partitionDetails: z.array(Partition),
  configs: z.array(Config),
}).meta({ id: "TopicDetails" });
export type TopicDetails = z.infer<typeof TopicDetails>;

export const NewTopic = z.strictObject({
  name: TopicName,
  partitions: z.number().int().min(1).max(100_000).optional().meta({
    description: "Number of partitions (default: `num.partitions`)",
  }),
  replicationFactor: z.number().int().min(1).max(1_000).optional().meta({
    description: "Replication factor (default: `default.replication.factor`)",
  }),
  configs: ConfigValues.optional(),
}).meta({ id: "NewTopic" });
export type NewTopic = z.infer<typeof NewTopic>;

export const ChangeQuery = z.strictObject({ ...dryRunQuery });

export const TopicCreated = z.object({
  ...planFields,
  name: z.string(),
  id: z.string().nullable(),
  partitions: Count,
  replicationFactor: Count,
  configs: z.array(z.object({ name: z.string(), value: z.string() })).meta({
    description: "Configs that override the defaults",
  }),
}).meta({ id: "TopicCreated" });
export type TopicCreated = z.infer<typeof TopicCreated>;

export const TopicPatch = z.strictObject({
  partitions: z.number().int().min(1).max(100_000).optional().meta({
    description: "New partition count; it cannot be decreased",
  }),
  configs: ConfigValues.optional(),
}).meta({ id: "TopicPatch" });
export type TopicPatch = z.infer<typeof TopicPatch>;

export const TopicChanged = z.object({
  ...planFields,
  ...dataLossFields,
  name: z.string(),
  partitions: z.object({ before: Count, after: Count }),
  configs: z.array(ConfigChange),
}).meta({ id: "TopicChanged" });
export type TopicChanged = z.infer<typeof TopicChanged>;

/** A topic's consumers and producers, shown before the topic is purged or deleted. */
export const TopicUsage = z.object({
  groups: z.array(z.object({ groupId: z.string(), state: z.string(), lag: Count.nullable() })).meta(
    {
      description: "Groups with committed offsets for the topic, active groups first (at most 100)",
    },
  ),
  groupCount: Count.nullable(),
  activeProducers: Count.nullable().meta({
    description: "Number of idempotent producers that wrote in the last few minutes",
  }),
  unavailablePartitions: UnavailablePartitions,
  unavailableCoordinators: UnavailableCoordinators,
}).meta({ id: "TopicUse" });
export type TopicUsage = z.infer<typeof TopicUsage>;

export const TopicDeleted = z.object({
  ...planFields,
  ...dataLossFields,
  name: z.string(),
  partitions: Count,
  unavailablePartitions: UnavailablePartitions,
  records: Count.nullable(),
  bytes: Count.nullable(),
  usedBy: TopicUsage,
}).meta({ id: "TopicDeleted" });
export type TopicDeleted = z.infer<typeof TopicDeleted>;

export const PurgeTopicQuery = z.strictObject({
  ...dryRunQuery,
  partition: queryList(queryInteger(0, 0x7fffffff)).optional().meta({
    description: "Partitions to purge (default: all)",
  }),
  before: Offset.optional().meta({ description: "Delete only records before this offset" }),
});

export const TopicEmptied = z.object({
  ...planFields,
  ...dataLossFields,
  name: z.string(),
  partitions: z.array(z.object({
    partition: PartitionIndex,
    before: Offset.meta({ description: "Previous log start offset" }),
    after: Offset.meta({ description: "New log start offset" }),
  })),
  records: Count.meta({ description: "Number of offsets deleted" }),
  usedBy: TopicUsage,
}).meta({ id: "TopicEmptied" });
export type TopicEmptied = z.infer<typeof TopicEmptied>;

export const TopicProducersQuery = z.strictObject({ ...listQuery(["partition"]) });

/** A producer's state in one partition. */
export const TopicProducer = z.object({
  partition: PartitionIndex,
  producerId: Int64,
  producerEpoch: z.number().int(),
  lastSequence: z.number().int(),
  lastTimestamp: Timestamp.nullable(),
  transactionStart: Offset.nullable().meta({ description: "First offset of its open transaction" }),
  transactionalId: z.string().nullable(),
}).meta({ id: "TopicProducer" });
export type TopicProducer = z.infer<typeof TopicProducer>;
export const TopicProducers = listOf(TopicProducer, "TopicProducers").extend({
  unavailablePartitions: UnavailablePartitions,
}).meta({ id: "TopicProducers" });
export type TopicProducers = z.infer<typeof TopicProducers>;

/** A change to a topic, as recorded in the metadata log. */
export const TopicHistoryEntry = z.object({
  timestamp: Timestamp,
  what: z.enum(["created", "config", "partitions"]),
  name: z.string().nullable().meta({ description: "Config name" }),
  value: z.string().nullable().meta({ description: "New value; null if the config was removed" }),
}).meta({ id: "TopicHistoryEntry" });
export const TopicHistory = z.object({
  since: Timestamp.nullable().meta({
    description: "Start of the retained history; earlier changes are no longer available",
  }),
  items: z.array(TopicHistoryEntry).meta({ description: "Changes, newest first" }),
}).meta({ id: "TopicHistory" });
export type TopicHistory = z.infer<typeof TopicHistory>;
