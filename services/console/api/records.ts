/**
 * Schemas for records: `/topics/{topic}/records`. Live tails, searches, exports and gRPC use the
 * same format.
 */
import { z } from "zod";
import { isUnixSeconds } from "../../../lib/text/date_time.ts";
import { ENCODINGS } from "../../records/encodings.ts";
import {
  Count,
  dryRunQuery,
  Int64,
  Offset,
  PartitionIndex,
  QueryFlag,
  queryInteger,
  queryList,
  Timestamp,
} from "./common.ts";

/** Limits for one page of records. */
export const RECORDS_LIMIT = 50;
export const RECORDS_LIMIT_MAX = 500;
export const RECORDS_BYTES_MAX = 4 * 1024 * 1024;

export const Encoding = z.enum(ENCODINGS).meta({
  id: "Encoding",
  description:
    "`json`: text that is valid JSON. `schema`: JSON decoded with the schema that the record " +
    "references. `int16` to `float64`: a big-endian number; data of another size is returned " +
    "in its detected encoding",
});
export type Encoding = z.infer<typeof Encoding>;

/** A record key, record value or header value. */
export const Content = z.object({
  encoding: Encoding,
  data: z.string().meta({
    description:
      "The content in that encoding. JSON is returned as a string to preserve number precision",
    example: '{"id":9007199254740993,"state":"paid"}',
  }),
  size: Count.meta({ description: "Full stored size in bytes" }),
  truncated: z.boolean().meta({ description: "Whether `data` is truncated" }),
  masked: z.boolean().meta({ description: "Whether any field in it is masked" }),
  lossy: z.literal(true).optional().meta({
    description: "Set if `data` has U+FFFD in place of bytes that are not UTF-8",
  }),
  original: z.string().optional().meta({
    description: "Exports only: the original bytes, if `data` does not determine them",
  }),
  schema: z.object({
    id: z.number().int(),
    type: z.string().meta({ example: "AVRO" }),
    subject: z.string().nullable(),
    message: z.string().optional().meta({ description: "Full name of the Protobuf message" }),
    fingerprint: z.string().optional().meta({
      description: "Exports only: a hash by which an import recognizes the schema",
    }),
  }).nullable().meta({
    description: "The schema that decoded the content, if the encoding is `schema`",
  }),
}).meta({ id: "Content" });
export type Content = z.infer<typeof Content>;

export const Header = z.object({
  name: z.string(),
  nameLossy: z.literal(true).optional().meta({ description: "Set if the name is not UTF-8" }),
  nameOriginal: z.string().optional().meta({ description: "The original bytes of a lossy name" }),
  value: Content.nullable(),
}).meta({ id: "Header" });
export type Header = z.infer<typeof Header>;

/** Metadata of the batch that contains a record. */
export const Batch = z.object({
  baseOffset: Offset,
  records: Count,
  bytes: Count.meta({ description: "Stored size, including the batch header" }),
  compression: z.enum(["none", "gzip", "snappy", "lz4", "zstd"]),
  leaderEpoch: z.number().int(),
  producerId: Int64.nullable().meta({ description: "Null if the producer is not idempotent" }),
  producerEpoch: z.number().int().nullable(),
  baseSequence: z.number().int().nullable(),
}).meta({ id: "Batch" });
export type Batch = z.infer<typeof Batch>;

export const Record = z.object({
  topic: z.string(),
  partition: PartitionIndex,
  offset: Offset,
  timestamp: Int64.nullable().meta({
    description: "Record timestamp, by convention Unix time in milliseconds",
    example: "1767225600000",
  }),
  timestampType: z.enum(["create", "append", "none"]).meta({
    description:
      "`create`: CreateTime, set by the producer. `append`: LogAppendTime, set by the broker",
  }),
  key: Content.nullable(),
  value: Content.nullable().meta({ description: "Null for a tombstone" }),
  headers: z.array(Header).meta({ description: "Headers in record order; names may repeat" }),
  control: z.string().nullable().meta({
    description: "Control record type, such as `COMMIT`; null for data records",
  }),
  transaction: z.enum(["committed", "aborted", "pending"]).nullable().meta({
    description: "Null if the record is not transactional",
  }),
  batch: Batch,
  partitionCount: Count.optional().meta({
    description: "Exports only: the topic's partition count",
  }),
}).meta({ id: "Record" });
export type Record = z.infer<typeof Record>;

export const INVALID_TIME =
  "Use Unix time in milliseconds, or ISO 8601 with a time zone, such as 2026-01-01T00:00:00Z";

/** A timestamp in a query parameter. */
const QueryTime = z.union([
  z.string().regex(/^\d{1,15}$/, { error: "Expected Unix time in milliseconds" })
    .refine((text) => !isUnixSeconds(Number(text)), { error: INVALID_TIME }).transform(Number),
  z.iso.datetime({ offset: true }).transform((text) => Date.parse(text)),
], { error: INVALID_TIME }).meta({ example: "2026-01-01T00:00:00Z" });

const formats = {
  keyAs: Encoding.optional().meta({ description: "Encoding of keys (default: detected)" }),
  valueAs: Encoding.optional().meta({ description: "Encoding of values (default: detected)" }),
};

/**
 * The start position is taken from `after`, `offset`, `time` or `from`, in that order of
 * precedence.
 */
export const RecordsQuery = z.strictObject({
  partition: queryList(queryInteger(0, 0x7fffffff)).optional().meta({
    description: "Partitions to read (default: all)",
  }),
  from: z.enum(["newest", "oldest"]).optional().meta({
    description: "Where to start (default: `newest`, which returns the latest records first)",
  }),
  offset: Offset.optional().meta({ description: "Start at this offset" }),
  time: QueryTime.optional().meta({
    description: "Start at this time: ISO 8601 with a time zone, or Unix time in milliseconds",
  }),
  limit: queryInteger(1, RECORDS_LIMIT_MAX).optional().meta({
    description: `Page size (default: ${RECORDS_LIMIT})`,
  }),
  after: z.string().max(20_000).optional().meta({
    description: "Pagination cursor: the `next` value of the previous page",
  }),
  ...formats,
  isolation: z.enum(["committed", "uncommitted"]).optional().meta({
    description:
      "`committed` ends at the last stable offset, and omits aborted records and transaction " +
      "markers (default: `uncommitted`)",
  }),
});

export const RecordQuery = z.strictObject(formats);

export const RecordPart = z.enum(["key", "value"]);
export type RecordPart = z.infer<typeof RecordPart>;

export const DownloadQuery = z.strictObject({
  decoded: QueryFlag.optional().meta({
    description: "Decode with the schema and apply field masking (default: the stored bytes)",
  }),
});

/** A range of offsets whose records cannot be read. */
export const Unreadable = z.object({
  partition: PartitionIndex,
  offset: Offset,
  lastOffset: Offset,
  reason: z.string(),
}).meta({ id: "Unreadable" });
export type Unreadable = z.infer<typeof Unreadable>;

export const Records = z.object({
  items: z.array(Record),
  next: z.string().nullable().meta({
    description:
      "Pass as `after` to get the next page. Null once the start of the log is reached; at the " +
      "end of the log it stays set, because more records may arrive",
  }),
  isAtEnd: z.boolean().meta({ description: "Whether there are currently no more records" }),
  unreadable: z.array(Unreadable).meta({
    description: "Offset ranges whose records cannot be read",
  }),
  unavailablePartitions: z.array(PartitionIndex).meta({
    description: "Partitions that could not be read. While there are any, `isAtEnd` is false, " +
      "and `next` keeps their position",
  }),
}).meta({ id: "Records" });
export type Records = z.infer<typeof Records>;

/** A key, value or header value to produce. A null record value is a tombstone. */
export const NewContent = z.strictObject({
  encoding: Encoding.optional().meta({ description: "Encoding of `data` (default: `text`)" }),
  data: z.string(),
  schemaId: z.number().int().min(1).optional().meta({
    description: "With the `schema` encoding: ID of the schema that serializes the JSON in `data`",
  }),
  subject: z.string().max(1_000).optional().meta({
    description: "The subject in whose context `schemaId` is looked up",
  }),
  message: z.string().max(1_000).optional().meta({
    description: "Full name of the Protobuf message (default: that of `source`, or the first)",
  }),
  schemaIdIn: z.enum(["prefix", "header"]).optional().meta({
    description: "`header` puts the schema's GUID in a record header (default: `prefix`)",
  }),
}).meta({ id: "NewContent" });
export type NewContent = z.infer<typeof NewContent>;

/** Requires `fields` unless there is a source to copy them from, in validation and in the OpenAPI document. */
function requiredWithout<T extends z.ZodObject>(
  source: string,
  fields: readonly string[],
  object: T,
  meta: z.GlobalMeta = {},
): T {
  return object.superRefine((value, context) => {
    if (value[source] !== undefined) return;
    for (const field of fields.filter((field) => value[field] === undefined)) {
      context.addIssue({ code: "custom", path: [field], message: "Required" });
    }
  }).meta({ ...meta, anyOf: [{ required: fields }, { required: [source] }] });
}

export const NewHeader = requiredWithout(
  "sourceIndex",
  ["name", "value"],
  z.strictObject({
    name: z.string().optional().meta({ description: "Required without `sourceIndex`" }),
    value: NewContent.nullable().optional().meta({ description: "Required without `sourceIndex`" }),
    sourceIndex: z.number().int().min(0).optional().meta({
      description: "The header of `source` from which an omitted name or value is copied",
    }),
  }),
);
export type NewHeader = z.infer<typeof NewHeader>;

export const NewRecord = requiredWithout(
  "source",
  ["value"],
  z.strictObject({
    source: z.strictObject({ partition: PartitionIndex, offset: Offset }).optional().meta({
      description: "A record of the same topic. If `key`, `value` or `headers` is omitted, it is " +
        "copied from that record byte for byte",
    }),
    key: NewContent.nullable().optional(),
    value: NewContent.nullable().optional().meta({
      description: "Null writes a tombstone. Required without `source`",
    }),
    headers: z.array(NewHeader).max(1_000).optional(),
    partition: PartitionIndex.optional().meta({
      description: "Target partition (default: chosen by key)",
    }),
    timestamp: Timestamp.min(0).optional().meta({
      description: "Record timestamp (default: the current time)",
    }),
  }),
  { id: "NewRecord" },
);
export type NewRecord = z.infer<typeof NewRecord>;

export const ProduceQuery = z.strictObject({ ...dryRunQuery });

export const ProduceRequest = z.strictObject({
  records: z.array(NewRecord).min(1).max(1_000),
  compression: z.enum(["none", "gzip", "snappy", "lz4", "zstd"]).optional(),
}).meta({ id: "ProduceRequest" });
export type ProduceRequest = z.infer<typeof ProduceRequest>;

export const ContentPreview = z.object({
  size: Count,
  isOriginal: z.boolean().meta({ description: "Whether it is copied from `source`" }),
  schema: Content.shape.schema.meta({ description: "The schema that decodes it, if any" }),
  dropsData: z.boolean().meta({
    description: "Whether `source` holds data that its schema does not decode, such as unknown " +
      "Protobuf fields, and that the edited content therefore lacks",
  }),
}).meta({ id: "ContentPreview" });
export type ContentPreview = z.infer<typeof ContentPreview>;

export const RecordPreview = z.object({
  partition: PartitionIndex.nullable().meta({ description: "Null if it will be chosen at random" }),
  key: ContentPreview.nullable(),
  value: ContentPreview.nullable().meta({ description: "Null for a tombstone" }),
  headerNames: z.array(z.string()),
}).meta({ id: "RecordPreview" });
export type RecordPreview = z.infer<typeof RecordPreview>;

export const Produced = z.object({
  records: z.array(z.object({ partition: PartitionIndex, offset: Offset })).meta({
    description: "Partition and offset of each record, in request order",
  }),
  previews: z.array(RecordPreview).optional().meta({
    description: "Dry run only: what would be written. `records` is then empty",
  }),
}).meta({ id: "Produced" });
export type Produced = z.infer<typeof Produced>;

export const SchemaMessages = z.object({
  messages: z.array(z.string()).meta({ description: "Full names; empty unless it is Protobuf" }),
}).meta({ id: "SchemaMessages" });
export type SchemaMessages = z.infer<typeof SchemaMessages>;

export const SchemaExample = z.object({
  data: z.string().meta({
    description: "JSON for `data` of a new record. It may violate constraints such as patterns",
  }),
}).meta({ id: "SchemaExample" });
export type SchemaExample = z.infer<typeof SchemaExample>;
