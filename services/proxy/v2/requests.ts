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
  format: optional(STRING).describe("binary unless given; or json, avro, jsonschema, protobuf"),
  "fetch.min.bytes": optional(INT32).describe(
    "Answers with records leave once there is more than that",
  ),
  responseMinBytes: unchecked({ type: "integer" }).describe("Another name for fetch.min.bytes"),
  "auto.commit.enable": optional(STRING).describe("true unless given"),
  "consumer.request.timeout.ms": optional(INT32).describe("How long answers may wait for records"),
  requestWaitMs: unchecked({ type: "integer" }).describe(
    "Another name for consumer.request.timeout.ms",
  ),
  id: optional(STRING).describe("The same as name, which it goes before"),
  name: unchecked({ type: "string" }),
  "auto.offset.reset": optional(STRING).describe("latest unless given; or earliest, none"),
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
    .describe("The last offsets that were read. Without a body, all that was read is committed"),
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
  timeout: INTEGER.describe("How long to wait for records, in milliseconds"),
  max_bytes: INTEGER.describe("So many bytes of keys and values may come at most"),
}).partial();
