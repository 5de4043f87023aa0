/** What version 3 of the API takes and gives. */
import {
  ANY,
  described,
  FLAG,
  listOf,
  mapOf,
  object,
  oneOf,
  orNull,
  type Schema,
  TEXT,
  titled,
  WHOLE,
} from "../http/schemas.ts";
import { OPERATIONS, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES } from "./acl_names.ts";

const RELATED = titled("Related", object({ related: TEXT }));

/** A resource by its kind, such as `KafkaTopic`. */
function resourceOf(
  kind: string,
  fields: Readonly<Record<string, Schema>>,
  hasName = true,
): Schema {
  const metadata = hasName ? object({ self: TEXT, resource_name: TEXT }) : object({ self: TEXT });
  return titled(kind, object({ kind: oneOf([kind]), metadata, cluster_id: TEXT, ...fields }));
}

export function collectionOf(resource: Schema): Schema {
  const kind = `${resource.title}List`;
  const metadata = object({ self: TEXT, next: orNull(TEXT) });
  return titled(kind, object({ kind: oneOf([kind]), metadata, data: listOf(resource) }));
}

export const CLUSTER_DATA = resourceOf("KafkaCluster", {
  controller: orNull(RELATED),
  acls: RELATED,
  brokers: RELATED,
  broker_configs: RELATED,
  consumer_groups: RELATED,
  topics: RELATED,
  partition_reassignments: RELATED,
});
export const CLUSTERS = collectionOf(CLUSTER_DATA);

export const BROKER = resourceOf("KafkaBroker", {
  broker_id: WHOLE,
  host: TEXT,
  port: WHOLE,
  rack: orNull(TEXT),
  configs: RELATED,
  partition_replicas: RELATED,
});
export const BROKERS = collectionOf(BROKER);

export const TOPIC = resourceOf("KafkaTopic", {
  topic_name: TEXT,
  is_internal: FLAG,
  replication_factor: WHOLE,
  partitions_count: WHOLE,
  partitions: RELATED,
  configs: RELATED,
  partition_reassignments: RELATED,
  authorized_operations: listOf(oneOf(OPERATIONS)),
});
export const TOPICS = collectionOf(TOPIC);
export const WITH_RIGHTS = {
  include_authorized_operations: described(FLAG, "true: also what the asker may do with it"),
};

export const NEW_TOPIC = titled(
  "NewTopic",
  object({ topic_name: TEXT }, {
    partitions_count: WHOLE,
    replication_factor: WHOLE,
    replicas_assignments: described(
      mapOf(listOf(WHOLE)),
      "The brokers of each partition, instead of the two numbers",
    ),
    configs: listOf(object({ name: TEXT }, { value: orNull(TEXT) })),
    validate_only: FLAG,
  }),
);
export const PARTITIONS_COUNT = object({ partitions_count: WHOLE });

const OF_PARTITION = { topic_name: TEXT, partition_id: WHOLE };

export const PARTITION_DATA = resourceOf("KafkaPartition", {
  ...OF_PARTITION,
  leader: orNull(RELATED),
  replicas: RELATED,
  reassignment: RELATED,
});
export const PARTITIONS_DATA = collectionOf(PARTITION_DATA);
export const OFFSETS = resourceOf("KafkaPartitionWithOffsets", {
  ...OF_PARTITION,
  earliest_offset: WHOLE,
  latest_offset: WHOLE,
});
export const REPLICA = resourceOf("KafkaReplica", {
  ...OF_PARTITION,
  broker_id: WHOLE,
  is_leader: FLAG,
  is_in_sync: FLAG,
  broker: RELATED,
});
export const REPLICAS = collectionOf(REPLICA);
export const REASSIGNMENT = resourceOf("KafkaReassignment", {
  ...OF_PARTITION,
  adding_replicas: listOf(WHOLE),
  removing_replicas: listOf(WHOLE),
  replicas: RELATED,
});
export const REASSIGNMENTS = collectionOf(REASSIGNMENT);

/** A config of a topic, a broker or all brokers, by its kind. */
export function configSchema(kind: string, fields: Readonly<Record<string, Schema>>): Schema {
  const value = { name: TEXT, value: orNull(TEXT), source: TEXT };
  return resourceOf(kind, {
    ...fields,
    ...value,
    is_default: FLAG,
    is_read_only: FLAG,
    is_sensitive: FLAG,
    synonyms: listOf(object(value)),
  });
}
export const NEW_VALUE = object({}, { value: orNull(TEXT) });
export const CHANGE = titled(
  "ConfigChange",
  object({ name: TEXT }, { value: orNull(TEXT), operation: oneOf(["SET", "DELETE"]) }),
);
export const CHANGES = object({ data: listOf(CHANGE) }, { validate_only: FLAG });
export const TOPIC_CHANGES = object({ topic_name: TEXT, configs: listOf(CHANGE) });
export const TOPICS_CHANGES = object({ data: listOf(TOPIC_CHANGES) }, { validate_only: FLAG });

export const FAILED_TOPICS = object({
  failures: listOf(object({ topic_name: TEXT, error_code: WHOLE, message: TEXT })),
});

const OF_MEMBER = { consumer_id: TEXT, instance_id: orNull(TEXT), client_id: TEXT };

export const GROUP_DATA = resourceOf("KafkaConsumerGroup", {
  consumer_group_id: TEXT,
  is_simple: FLAG,
  partition_assignor: TEXT,
  state: TEXT,
  type: TEXT,
  is_mixed_consumer_group: FLAG,
  coordinator: RELATED,
  consumers: RELATED,
  lag_summary: RELATED,
});
export const GROUPS = collectionOf(GROUP_DATA);
export const MEMBER = resourceOf("KafkaConsumer", {
  consumer_group_id: TEXT,
  ...OF_MEMBER,
  assignments: RELATED,
});
export const MEMBERS = collectionOf(MEMBER);
export const ASSIGNMENT = resourceOf("KafkaConsumerAssignment", {
  consumer_group_id: TEXT,
  consumer_id: TEXT,
  ...OF_PARTITION,
  partition: RELATED,
  lag: RELATED,
});
export const ASSIGNMENTS = collectionOf(ASSIGNMENT);
export const LAG = resourceOf("KafkaConsumerLag", {
  consumer_group_id: TEXT,
  ...OF_PARTITION,
  ...OF_MEMBER,
  current_offset: WHOLE,
  log_end_offset: WHOLE,
  lag: WHOLE,
});
export const LAGS = collectionOf(LAG);
export const LAG_SUMMARY = resourceOf("KafkaConsumerGroupLagSummary", {
  consumer_group_id: TEXT,
  max_lag: WHOLE,
  total_lag: WHOLE,
  max_lag_consumer_id: TEXT,
  max_lag_consumer: RELATED,
  max_lag_client_id: TEXT,
  max_lag_instance_id: orNull(TEXT),
  max_lag_topic_name: TEXT,
  max_lag_partition_id: WHOLE,
  max_lag_partition: RELATED,
});

const ACL_FIELDS = {
  resource_type: oneOf(RESOURCE_TYPES),
  resource_name: TEXT,
  pattern_type: oneOf(PATTERN_TYPES),
  principal: TEXT,
  host: TEXT,
  operation: oneOf(OPERATIONS),
  permission: oneOf(PERMISSIONS),
};
export const NEW_ACL = titled("NewAcl", object(ACL_FIELDS));
export const NEW_ACLS = object({ data: listOf(NEW_ACL) });
export const ACL = resourceOf("KafkaAcl", ACL_FIELDS, false);
export const ACLS = collectionOf(ACL);
export const DELETED_ACLS = object({ data: listOf(ACL) });
/** In the query, small letters are as good. */
export const ACL_FILTER: Readonly<Record<string, Schema>> = Object.fromEntries(
  Object.keys(ACL_FIELDS).map((name) => [name, TEXT]),
);

const RECORD_DATA = titled(
  "RecordData",
  object({ data: ANY }, {
    type: oneOf(["BINARY", "JSON", "STRING", "AVRO", "JSONSCHEMA", "PROTOBUF"]),
    subject: TEXT,
    subject_name_strategy: oneOf(["TOPIC_NAME", "RECORD_NAME", "TOPIC_RECORD_NAME"]),
    schema_id: WHOLE,
    schema_version: WHOLE,
    schema: TEXT,
  }),
);
const RECORD_FIELDS = {
  partition_id: WHOLE,
  headers: listOf(object({ name: TEXT }, { value: described(orNull(TEXT), "In base64") })),
  key: orNull(RECORD_DATA),
  value: orNull(RECORD_DATA),
  timestamp: described(TEXT, "Such as 2026-02-05T19:14:42Z"),
};
export const RECORD = titled("Record", object({}, RECORD_FIELDS));

const WRITTEN_DATA = object({ type: TEXT, size: described(WHOLE, "In bytes; -1 for null") }, {
  subject: TEXT,
  schema_id: WHOLE,
  schema_version: WHOLE,
});
const WRITTEN_FIELDS = {
  cluster_id: TEXT,
  topic_name: TEXT,
  partition_id: WHOLE,
  offset: WHOLE,
  timestamp: TEXT,
  key: WRITTEN_DATA,
  value: WRITTEN_DATA,
};
/** A stream's status says nothing of the records: each answer does. */
export const WRITTEN = titled(
  "Written",
  object({ error_code: WHOLE }, { message: TEXT, ...WRITTEN_FIELDS }),
);
export const BATCH = object({ entries: listOf(object({ id: TEXT }, RECORD_FIELDS)) });
export const WRITTEN_BATCH = object({
  successes: listOf(object({ id: TEXT }, WRITTEN_FIELDS)),
  failures: listOf(object({ id: TEXT, error_code: WHOLE, message: TEXT })),
});
