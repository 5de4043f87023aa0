/** Topics: `/topics`. */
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

export const TOPIC_SORTS = [
  "name",
  "partitions",
  "records",
  "bytes",
  "recordsPerSecond",
  "groups",
  "lagSeconds",
] as const;

export const TopicsQuery = z.strictObject({
  ...listQuery(TOPIC_SORTS),
  internal: QueryFlag.optional().meta({ description: "true: Kafka's own topics, too" }),
  quick: QueryFlag.optional().meta({
    description: "true: null for groups and sizes that would take long to find out just now",
  }),
});

/** The group that is furthest behind in a topic. */
export const SlowestGroup = z.object({
  groupId: z.string(),
  lag: Count.nullable().meta({ description: "Records that it has not consumed yet" }),
  lagSeconds: z.number().nullable(),
}).meta({ id: "SlowestGroup" });

export const Topic = z.object({
  name: z.string(),
  id: z.string(),
  isInternal: z.boolean(),
  partitions: Count,
  replicationFactor: Count,
  withoutLeader: Count.meta({ description: "Partitions that nobody leads" }),
  underReplicated: Count.meta({ description: "Partitions with replicas that are not in sync" }),
  unavailablePartitions: UnavailablePartitions,
  unavailableCoordinators: UnavailableCoordinators,
  records: Count.nullable().meta({
    description: "Offsets from the beginning to the end; after compaction and with " +
      "transactions there are fewer records",
  }),
  bytes: Count.nullable().meta({ description: "On disk, one replica of each partition" }),
  recordsPerSecond: z.number().nullable().meta({
    description: "Null until it has been seen twice, and while a partition is unavailable",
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
  end: Offset.nullable().meta({ description: "The offset that the next record gets" }),
  lastStable: Offset.nullable().meta({
    description: "Where the first open transaction begins; consumers of committed data wait there",
  }),
  bytes: Count.nullable(),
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
    description: "As `num.partitions` says, unless given",
  }),
  replicationFactor: z.number().int().min(1).max(1_000).optional().meta({
    description: "As `default.replication.factor` says, unless given",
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
    description: "What differs from the defaults",
  }),
}).meta({ id: "TopicCreated" });
export type TopicCreated = z.infer<typeof TopicCreated>;

export const TopicPatch = z.strictObject({
  partitions: z.number().int().min(1).max(100_000).optional().meta({
    description: "How many there are to be; there are never fewer than before",
  }),
  configs: ConfigValues.optional(),
}).meta({ id: "TopicPatch" });
export type TopicPatch = z.infer<typeof TopicPatch>;

export const TopicChanged = z.object({
  ...planFields,
  name: z.string(),
  partitions: z.object({ before: Count, after: Count }),
  configs: z.array(ConfigChange),
}).meta({ id: "TopicChanged" });
export type TopicChanged = z.infer<typeof TopicChanged>;

/** Who reads and writes a topic, as is shown before it is emptied or deleted. */
export const TopicUse = z.object({
  groups: z.array(z.object({ groupId: z.string(), state: z.string(), lag: Count.nullable() })).meta(
    {
      description: "Groups with offsets in it, those with members first; 100 at most",
    },
  ),
  groupCount: Count.nullable(),
  activeProducers: Count.nullable().meta({
    description: "Idempotent producers of the last minutes",
  }),
  unavailablePartitions: UnavailablePartitions,
  unavailableCoordinators: UnavailableCoordinators,
}).meta({ id: "TopicUse" });
export type TopicUse = z.infer<typeof TopicUse>;

export const TopicDeleted = z.object({
  ...planFields,
  name: z.string(),
  partitions: Count,
  unavailablePartitions: UnavailablePartitions,
  records: Count.nullable(),
  bytes: Count.nullable(),
  usedBy: TopicUse,
}).meta({ id: "TopicDeleted" });
export type TopicDeleted = z.infer<typeof TopicDeleted>;

export const EmptyTopicQuery = z.strictObject({
  ...dryRunQuery,
  partition: queryList(queryInteger(0, 0x7fffffff)).optional().meta({
    description: "Only these partitions",
  }),
  before: Offset.optional().meta({ description: "Only records before this offset" }),
});

export const TopicEmptied = z.object({
  ...planFields,
  name: z.string(),
  partitions: z.array(z.object({
    partition: PartitionIndex,
    before: Offset.meta({ description: "Where the partition began" }),
    after: Offset.meta({ description: "Where it begins from now on" }),
  })),
  records: Count.meta({ description: "Offsets that are no more" }),
  usedBy: TopicUse,
}).meta({ id: "TopicEmptied" });
export type TopicEmptied = z.infer<typeof TopicEmptied>;

export const TopicProducersQuery = z.strictObject({ ...listQuery(["partition"]) });

/** Who writes to a topic. */
export const TopicProducer = z.object({
  partition: PartitionIndex,
  producerId: Int64,
  producerEpoch: z.number().int(),
  lastSequence: z.number().int(),
  lastTimestamp: Timestamp.nullable(),
  transactionStart: Offset.nullable().meta({ description: "Where its open transaction begins" }),
  transactionalId: z.string().nullable(),
}).meta({ id: "TopicProducer" });
export type TopicProducer = z.infer<typeof TopicProducer>;
export const TopicProducers = listOf(TopicProducer, "TopicProducers").extend({
  unavailablePartitions: UnavailablePartitions,
}).meta({ id: "TopicProducers" });
export type TopicProducers = z.infer<typeof TopicProducers>;

/** A change of a topic's settings, as the metadata log has it. */
export const TopicHistoryEntry = z.object({
  timestamp: Timestamp,
  what: z.enum(["created", "config", "partitions"]),
  name: z.string().nullable().meta({ description: "The setting" }),
  value: z.string().nullable().meta({ description: "Its new value; null where it was unset" }),
}).meta({ id: "TopicHistoryEntry" });
export const TopicHistory = z.object({
  since: Timestamp.nullable().meta({ description: "What was before is not known any more" }),
  items: z.array(TopicHistoryEntry).meta({ description: "The newest first" }),
}).meta({ id: "TopicHistory" });
export type TopicHistory = z.infer<typeof TopicHistory>;
