/**
 * Records: `/topics/{topic}/records`. The same form is used by live pages, searches, exports and gRPC.
 */
import { z } from "zod";
import { ENCODINGS } from "../records/encodings.ts";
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

/** Of a page of records. */
export const RECORDS_LIMIT = 50;
export const RECORDS_LIMIT_MAX = 500;
export const RECORDS_BYTES_MAX = 4 * 1024 * 1024;

export const Encoding = z.enum(ENCODINGS).meta({
  id: "Encoding",
  description:
    "`json`: text that is JSON. `schema`: JSON text, made by the schema that the bytes name",
});
export type Encoding = z.infer<typeof Encoding>;

/** A key, a value or a header's value. */
export const Content = z.object({
  encoding: Encoding,
  data: z.string().meta({
    description: "The bytes in that encoding. JSON stays text, so that no number changes",
    example: '{"id":9007199254740993,"state":"paid"}',
  }),
  size: Count.meta({ description: "Bytes of the whole, as stored" }),
  truncated: z.boolean().meta({ description: "Whether `data` is only the beginning" }),
  masked: z.boolean().meta({ description: "Whether something in it is hidden" }),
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
  }).nullable().meta({ description: "What `schema` was decoded by" }),
}).meta({ id: "Content" });
export type Content = z.infer<typeof Content>;

export const Header = z.object({
  name: z.string(),
  nameLossy: z.literal(true).optional().meta({ description: "Set if the name is not UTF-8" }),
  nameOriginal: z.string().optional().meta({ description: "The original bytes of a lossy name" }),
  value: Content.nullable(),
}).meta({ id: "Header" });
export type Header = z.infer<typeof Header>;

/** What a record has in common with those that were written together with it. */
export const Batch = z.object({
  baseOffset: Offset,
  records: Count,
  bytes: Count.meta({ description: "As stored, header included" }),
  compression: z.enum(["none", "gzip", "snappy", "lz4", "zstd"]),
  leaderEpoch: z.number().int(),
  producerId: Int64.nullable().meta({ description: "Null where the producer is not idempotent" }),
  producerEpoch: z.number().int().nullable(),
  baseSequence: z.number().int().nullable(),
}).meta({ id: "Batch" });
export type Batch = z.infer<typeof Batch>;

export const Record = z.object({
  topic: z.string(),
  partition: PartitionIndex,
  offset: Offset,
  timestamp: Int64.nullable().meta({
    description: "Milliseconds since 1970, UTC, if producers keep to that",
    example: "1767225600000",
  }),
  timestampType: z.enum(["create", "append", "none"]).meta({
    description: "Set by the producer, or by the broker as it was appended",
  }),
  key: Content.nullable(),
  value: Content.nullable().meta({ description: "Null for a tombstone" }),
  headers: z.array(Header).meta({ description: "In their order; names may repeat" }),
  control: z.string().nullable().meta({
    description: "What a control record says, such as `COMMIT`; null for what consumers get",
  }),
  transaction: z.enum(["committed", "aborted", "pending"]).nullable().meta({
    description: "Null outside of transactions",
  }),
  batch: Batch,
}).meta({ id: "Record" });
export type Record = z.infer<typeof Record>;

/** A time in a query. */
const QueryTime = z.union([
  z.string().regex(/^\d{1,15}$/).transform(Number),
  z.iso.datetime({ offset: true }).transform((text) => Date.parse(text)),
]).meta({ example: "2026-01-01T00:00:00Z" });

const formats = {
  keyAs: Encoding.optional().meta({ description: "What fits the bytes best, unless given" }),
  valueAs: Encoding.optional().meta({ description: "What fits the bytes best, unless given" }),
};

/** Where reading begins is told by the first of `after`, `offset`, `time` and `from` that is given. */
export const RecordsQuery = z.strictObject({
  partition: queryList(queryInteger(0, 0x7fffffff)).optional().meta({
    description: "Only these partitions",
  }),
  from: z.enum(["newest", "oldest"]).optional().meta({
    description: "`newest`, unless given: the last records, the newest first",
  }),
  offset: Offset.optional().meta({ description: "From this offset on" }),
  time: QueryTime.optional().meta({
    description: "From this time on: ISO 8601 with its zone, or milliseconds since 1970",
  }),
  limit: queryInteger(1, RECORDS_LIMIT_MAX).optional().meta({
    description: `${RECORDS_LIMIT}, unless given`,
  }),
  after: z.string().max(20_000).optional().meta({
    description: "`next` of the page before, to go on after it",
  }),
  ...formats,
  isolation: z.enum(["committed", "uncommitted"]).optional().meta({
    description: "`committed` leaves out open and aborted transactions, and the markers that end " +
      "them; `uncommitted`, unless given",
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

/** Offsets whose records cannot be shown. */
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
    description: "Give this as `after` to go on. Null where the log begins; at its end there may " +
      "be more later",
  }),
  isAtEnd: z.boolean().meta({ description: "Whether there is nothing more at present" }),
  unreadable: z.array(Unreadable).meta({ description: "Offsets whose records cannot be shown" }),
  unavailablePartitions: z.array(PartitionIndex).meta({
    description: "Partitions that could not be read. While there are any, `isAtEnd` is false, " +
      "and `next` keeps their position",
  }),
}).meta({ id: "Records" });
export type Records = z.infer<typeof Records>;

/** What is to be written; null writes none: a value that is null is a tombstone. */
export const NewContent = z.strictObject({
  encoding: Encoding.optional().meta({ description: "`text`, unless given" }),
  data: z.string(),
  schemaId: z.number().int().min(1).optional().meta({
    description: "With the encoding `schema`: what JSON in `data` is written by",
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
  return object.superRefine((given, context) => {
    if (given[source] !== undefined) return;
    for (const field of fields.filter((field) => given[field] === undefined)) {
      context.addIssue({ code: "custom", path: [field], message: "It is missing" });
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
    partition: PartitionIndex.optional().meta({ description: "By the key, unless given" }),
    timestamp: Timestamp.min(0).optional().meta({ description: "Now, unless given" }),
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
    description: "Where each record is now, in the order of the request",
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
