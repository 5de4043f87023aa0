/** The responses of API v3. */
import { z } from "zod";
import { INTEGER } from "../http/response_types.ts";
import { OPERATIONS, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES } from "./acl_names.ts";

const RELATED = z.object({ related: z.string() }).meta({ id: "Related" });

/** Builds the schema of a resource kind, such as `KafkaTopic`. */
function resourceOf(kind: string, fields: z.ZodRawShape, hasName = true): z.ZodType {
  const metadata = hasName
    ? z.object({ self: z.string(), resource_name: z.string() })
    : z.object({ self: z.string() });
  return z.object({ kind: z.enum([kind]), metadata, cluster_id: z.string(), ...fields }).meta({
    id: kind,
  });
}

export function collectionOf(resource: z.ZodType): z.ZodType {
  const kind = `${resource.meta()!.id}List`;
  const metadata = z.object({ self: z.string(), next: z.string().nullable() });
  return z.object({ kind: z.enum([kind]), metadata, data: z.array(resource) }).meta({ id: kind });
}

export const CLUSTER_DATA = resourceOf("KafkaCluster", {
  controller: RELATED.nullable(),
  acls: RELATED,
  brokers: RELATED,
  broker_configs: RELATED,
  consumer_groups: RELATED,
  topics: RELATED,
  partition_reassignments: RELATED,
});
export const CLUSTERS = collectionOf(CLUSTER_DATA);

export const BROKER = resourceOf("KafkaBroker", {
  broker_id: INTEGER,
  host: z.string(),
  port: INTEGER,
  rack: z.string().nullable(),
  configs: RELATED,
  partition_replicas: RELATED,
});
export const BROKERS = collectionOf(BROKER);

export const TOPIC = resourceOf("KafkaTopic", {
  topic_name: z.string(),
  is_internal: z.boolean(),
  replication_factor: INTEGER,
  partitions_count: INTEGER,
  partitions: RELATED,
  configs: RELATED,
  partition_reassignments: RELATED,
  authorized_operations: z.array(z.enum(OPERATIONS)),
});
export const TOPICS = collectionOf(TOPIC);

const PARTITION_FIELDS = { topic_name: z.string(), partition_id: INTEGER };

export const PARTITION_DATA = resourceOf("KafkaPartition", {
  ...PARTITION_FIELDS,
  leader: RELATED.nullable(),
  replicas: RELATED,
  reassignment: RELATED,
});
export const PARTITIONS_DATA = collectionOf(PARTITION_DATA);
export const OFFSETS = resourceOf("KafkaPartitionWithOffsets", {
  ...PARTITION_FIELDS,
  earliest_offset: INTEGER,
  latest_offset: INTEGER,
});
export const REPLICA = resourceOf("KafkaReplica", {
  ...PARTITION_FIELDS,
  broker_id: INTEGER,
  is_leader: z.boolean(),
  is_in_sync: z.boolean(),
  broker: RELATED,
});
export const REPLICAS = collectionOf(REPLICA);
export const REASSIGNMENT = resourceOf("KafkaReassignment", {
  ...PARTITION_FIELDS,
  adding_replicas: z.array(INTEGER),
  removing_replicas: z.array(INTEGER),
  replicas: RELATED,
});
export const REASSIGNMENTS = collectionOf(REASSIGNMENT);

/** Builds the schema of a topic, broker or cluster-wide config. */
export function configSchema(kind: string, fields: z.ZodRawShape): z.ZodType {
  const value = { name: z.string(), value: z.string().nullable(), source: z.string() };
  return resourceOf(kind, {
    ...fields,
    ...value,
    is_default: z.boolean(),
    is_read_only: z.boolean(),
    is_sensitive: z.boolean(),
    synonyms: z.array(z.object(value)),
  });
}

export const FAILED_TOPICS = z.object({
  failures: z.array(z.object({ topic_name: z.string(), error_code: INTEGER, message: z.string() })),
});

const MEMBER_FIELDS = {
  consumer_id: z.string(),
  instance_id: z.string().nullable(),
  client_id: z.string(),
};

export const GROUP_DATA = resourceOf("KafkaConsumerGroup", {
  consumer_group_id: z.string(),
  is_simple: z.boolean(),
  partition_assignor: z.string(),
  state: z.string(),
  type: z.string(),
  is_mixed_consumer_group: z.boolean(),
  coordinator: RELATED,
  consumers: RELATED,
  lag_summary: RELATED,
});
export const GROUPS = collectionOf(GROUP_DATA);
export const MEMBER = resourceOf("KafkaConsumer", {
  consumer_group_id: z.string(),
  ...MEMBER_FIELDS,
  assignments: RELATED,
});
export const MEMBERS = collectionOf(MEMBER);
export const ASSIGNMENT = resourceOf("KafkaConsumerAssignment", {
  consumer_group_id: z.string(),
  consumer_id: z.string(),
  ...PARTITION_FIELDS,
  partition: RELATED,
  lag: RELATED,
});
export const ASSIGNMENTS = collectionOf(ASSIGNMENT);
export const LAG = resourceOf("KafkaConsumerLag", {
  consumer_group_id: z.string(),
  ...PARTITION_FIELDS,
  ...MEMBER_FIELDS,
  current_offset: INTEGER,
  log_end_offset: INTEGER,
  lag: INTEGER,
});
export const LAGS = collectionOf(LAG);
export const LAG_SUMMARY = resourceOf("KafkaConsumerGroupLagSummary", {
  consumer_group_id: z.string(),
  max_lag: INTEGER,
  total_lag: INTEGER,
  max_lag_consumer_id: z.string(),
  max_lag_consumer: RELATED,
  max_lag_client_id: z.string(),
  max_lag_instance_id: z.string().nullable(),
  max_lag_topic_name: z.string(),
  max_lag_partition_id: INTEGER,
  max_lag_partition: RELATED,
});

const ACL_FIELDS = {
  resource_type: z.enum(RESOURCE_TYPES),
  resource_name: z.string(),
  pattern_type: z.enum(PATTERN_TYPES),
  principal: z.string(),
  host: z.string(),
  operation: z.enum(OPERATIONS),
  permission: z.enum(PERMISSIONS),
};
export const ACL = resourceOf("KafkaAcl", ACL_FIELDS, false);
export const ACLS = collectionOf(ACL);
export const DELETED_ACLS = z.object({ data: z.array(ACL) });

const WRITTEN_DATA = z.object({
  type: z.string(),
  size: INTEGER.describe("Size in bytes, or -1 for null"),
  subject: z.string().optional(),
  schema_id: INTEGER.optional(),
  schema_version: INTEGER.optional(),
});
const WRITTEN_FIELDS = z.object({
  cluster_id: z.string(),
  topic_name: z.string(),
  partition_id: INTEGER,
  offset: INTEGER,
  timestamp: z.string(),
  key: WRITTEN_DATA,
  value: WRITTEN_DATA,
}).partial().shape;
/**
 * The HTTP status of a stream does not reflect its records, so each response line has an error
 * code.
 */
export const PRODUCE_RESPONSE = z.object({
  error_code: INTEGER,
  message: z.string().optional(),
  ...WRITTEN_FIELDS,
}).meta({ id: "Written" });
export const PRODUCE_BATCH_RESPONSE = z.object({
  successes: z.array(z.object({ id: z.string(), ...WRITTEN_FIELDS })),
  failures: z.array(z.object({ id: z.string(), error_code: INTEGER, message: z.string() })),
});
