/** The request bodies of API v2. Fields are validated in the order of their declaration. */
import { z } from "zod";
import { unprocessable } from "../http/errors.ts";
import { INTEGER } from "../http/response_types.ts";
import {
  arrayOf,
  constraint,
  INT32,
  INT64,
  objectOf,
  optional,
  STRING,
  TIMESTAMP,
  unchecked,
} from "../http/validation.ts";

function nonNegative(name: string) {
  return constraint((value: number) =>
    value < 0 ? unprocessable(`${name} must not be less than 0 (was ${value})`) : null
  );
}

export const RECORD = objectOf({
  key: z.unknown().optional(),
  value: z.unknown().optional(),
  partition: optional(INT32),
});
export const RECORDS = objectOf({
  records: arrayOf(RECORD),
  key_schema_id: optional(INT32),
  key_schema: optional(STRING),
  value_schema_id: optional(INT32),
  value_schema: optional(STRING),
}).meta({ id: "Records" });

/** `RECORDS` without the items, which may be so many that they are validated incrementally. */
export const RECORDS_ENVELOPE = RECORDS.extend({ records: optional(arrayOf(z.unknown())) });

/** An alias is validated only if the field that overrides it is absent. */
export const NEW_CONSUMER = objectOf({
  format: optional(STRING).describe(
    "Embedded format: binary, json, avro, jsonschema or protobuf (default: binary)",
  ),
  "fetch.min.bytes": optional(INT32).describe(
    "Return records as soon as they exceed this many bytes",
  ),
  responseMinBytes: unchecked({ type: "integer" }).describe("Alias of fetch.min.bytes"),
  "auto.commit.enable": optional(STRING).describe("Commit offsets automatically (default: true)"),
  "consumer.request.timeout.ms": optional(INT32).describe(
    "Maximum time to wait for records, in milliseconds (default: 1000)",
  ),
  requestWaitMs: unchecked({ type: "integer" }).describe(
    "Alias of consumer.request.timeout.ms",
  ),
  id: optional(STRING).describe("Name of the instance; overrides name"),
  name: unchecked({ type: "string" }),
  "auto.offset.reset": optional(STRING).describe(
    "Where to start if no offset is committed: earliest, latest or none (default: latest)",
  ),
}).meta({ id: "NewConsumer" });

export const NEW_SUBSCRIPTION = objectOf({
  topics: optional(arrayOf(z.unknown().meta({ type: "string" }))),
  topic_pattern: optional(STRING),
});

const TOPIC_PARTITION = { partition: INT32.superRefine(nonNegative("partition")), topic: STRING };
const OFFSET = INT64.superRefine(nonNegative("offset"));
const IGNORED_METADATA = unchecked({ anyOf: [{ type: "string" }, { type: "null" }] });

export const PARTITIONS = objectOf({ partitions: arrayOf(objectOf(TOPIC_PARTITION)) });
export const COMMIT = objectOf({
  offsets: arrayOf(objectOf({ ...TOPIC_PARTITION, offset: OFFSET, metadata: STRING.nullish() }))
    .describe("Offsets of the last consumed records. Omit the body to commit all consumed records"),
});
export const POSITIONS = objectOf({
  offsets: optional(
    arrayOf(objectOf({ ...TOPIC_PARTITION, offset: OFFSET, metadata: IGNORED_METADATA })),
  ),
  timestamps: optional(
    arrayOf(objectOf({ timestamp: TIMESTAMP, ...TOPIC_PARTITION, metadata: IGNORED_METADATA })),
  ),
});

export const LIMITS = z.object({
  timeout: INTEGER.describe("Maximum time to wait for records, in milliseconds"),
  max_bytes: INTEGER.describe("Maximum total size of the returned keys and values, in bytes"),
}).partial();
