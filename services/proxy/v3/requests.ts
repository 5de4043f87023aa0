/** The request bodies of API v3. Fields are validated in the order of their declaration. */
import { z } from "zod";
import { EDIT_OPERATIONS } from "../../../client/admin/configs.ts";
import { type HttpError, unprocessable } from "../http/errors.ts";
import {
  arrayOf,
  BOOLEAN,
  constraint,
  enumOf,
  INT32,
  objectOf,
  optional,
  STRING,
  TIMESTAMP,
  unchecked,
} from "../http/validation.ts";
import { PLAIN_FORMATS } from "../records/plain.ts";
import { OPERATIONS, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES } from "./acl_names.ts";

export const AUTHORIZED_OPERATIONS_QUERY = z.object({
  include_authorized_operations: z.boolean().describe(
    "Include the operations that the caller is authorized to perform (default: false)",
  ),
}).partial();

export const NEW_TOPIC = objectOf({
  topic_name: STRING,
  replicas_assignments: unchecked({
    type: "object",
    additionalProperties: { type: "array", items: { type: "integer" } },
    description:
      "Broker IDs for each partition, instead of partitions_count and replication_factor",
  }),
  partitions_count: optional(INT32),
  replication_factor: optional(INT32),
  configs: optional(arrayOf(objectOf({ name: STRING, value: STRING.nullish() }))),
  validate_only: optional(BOOLEAN),
}).meta({ id: "NewTopic" });
export const PARTITIONS_COUNT = objectOf({ partitions_count: INT32 });

export const NEW_VALUE = objectOf({ value: STRING.nullish() });
export const CHANGE = objectOf({
  name: STRING,
  value: STRING.nullish(),
  operation: optional(enumOf(EDIT_OPERATIONS)),
}).meta({ id: "ConfigChange" });
export const CHANGES = objectOf({ data: arrayOf(CHANGE), validate_only: optional(BOOLEAN) });
export const TOPICS_CHANGES = objectOf({
  data: arrayOf(objectOf({ topic_name: STRING, configs: arrayOf(CHANGE) })),
  validate_only: unchecked({ type: "boolean" }),
});

export const NEW_ACL = objectOf({
  resource_type: enumOf(RESOURCE_TYPES),
  resource_name: STRING,
  pattern_type: enumOf(PATTERN_TYPES),
  principal: STRING,
  host: STRING,
  operation: enumOf(OPERATIONS),
  permission: enumOf(PERMISSIONS),
}).meta({ id: "NewAcl" });
/** The handler reports a missing `data` field, which has its own error code. */
export const NEW_ACLS = objectOf({ data: optional(arrayOf(NEW_ACL)) }).meta({ required: ["data"] });
/** Plain strings, because the query ignores the case of enum values. */
export const ACL_FILTER = z.object(
  Object.fromEntries(Object.keys(NEW_ACL.shape).map((name) => [name, z.string().optional()])),
);

export const DATA_FORMATS = [...PLAIN_FORMATS, "AVRO", "JSONSCHEMA", "PROTOBUF"] as const;
export const STRATEGIES = ["TOPIC_NAME", "RECORD_NAME", "TOPIC_RECORD_NAME"] as const;

export const RECORD_DATA = objectOf({
  type: optional(enumOf(DATA_FORMATS)),
  subject: optional(STRING),
  subject_name_strategy: optional(enumOf(STRATEGIES)),
  schema_id: optional(INT32),
  schema_version: optional(INT32),
  schema: optional(STRING),
  data: z.unknown(),
}).meta({ id: "RecordData" });
export const HEADER = objectOf({
  name: STRING,
  value: STRING.nullish().describe("Base64-encoded value"),
});
export const RECORD = objectOf({
  partition_id: optional(INT32),
  headers: optional(arrayOf(HEADER)),
  key: RECORD_DATA.nullish(),
  value: RECORD_DATA.nullish(),
  timestamp: optional(TIMESTAMP).describe("ISO 8601 timestamp, such as 2026-02-05T19:14:42Z"),
}).meta({ id: "Record" });

export function invalidBatch(message: string): HttpError {
  return unprocessable(message, 42208);
}

const ENTRY_ID = z.unknown().superRefine(
  constraint((id) =>
    typeof id === "string" && /^[\w-]{1,80}$/.test(id)
      ? null
      : invalidBatch("Batch entry identifier is not a valid string.")
  ),
).meta({ type: "string" });

const ENTRY = objectOf({ id: ENTRY_ID, ...RECORD.shape });
export const BATCH = objectOf({ entries: arrayOf(ENTRY) });

/**
 * A batch is validated in two steps, because errors in a key or value omit the entry's index.
 * A missing `entries` field counts as an empty batch.
 */
export const BATCH_ENVELOPE = objectOf({
  entries: optional(
    arrayOf(ENTRY.extend({ key: z.unknown().optional(), value: z.unknown().optional() })),
  ),
});
export const KEY_AND_VALUE = RECORD.pick({ key: true, value: true });
