/** Imports of record files, and replays of dead-letter topics. */
import { z } from "zod";
import {
  ApiError,
  Count,
  dryRunQuery,
  Offset,
  PartitionIndex,
  PartitionKey,
  planFields,
  QueryFlag,
  queryList,
  TopicName,
} from "./common.ts";
import { Encoding } from "./records.ts";
import { RecordFilter, RecordRange } from "./searches.ts";

/** The client chooses it, so that it can poll the import while the upload is in progress. */
export const ImportId = z.string().regex(/^[\w-]{1,64}$/, {
  error: "Use 1 to 64 letters, digits, hyphens and underscores",
});

/** The URL size limit bounds the length of column names. */
const ColumnName = z.string().min(1);
const MessageName = z.string().min(1).max(1_000);

export const ImportQuery = z.strictObject({
  ...dryRunQuery,
  prefix: QueryFlag.optional().meta({
    description: "true: the body is only the start of a file, so ignore an incomplete record at " +
      "its end. Requires `dryRun`",
  }),
  id: ImportId.optional().meta({
    description: "Your name for this import, to read its progress from `GET /imports/{id}`",
  }),
  resume: z.string().regex(/^[\w-]+$/, { error: "Invalid resume token; copy it again" }).max(
    16_000,
  ).optional().meta({
    description: "`resume` of an earlier import of this file: write only the missing records",
  }),
  keepPartitions: QueryFlag.optional().meta({
    description: "true: write each record to the partition in the file; false: partition by key " +
      "(default: keep the partitions if they fit the topic)",
  }),
  keepTimestamps: QueryFlag.optional().meta({
    description: "false: use the current time (default: the timestamp in the file)",
  }),
  encoding: z.string().min(1).max(40).optional().meta({
    description: "The text encoding, such as `windows-1252` or `gbk` (default: the `charset` of " +
      "the Content-Type, or detect UTF-8, UTF-16 and UTF-32)",
  }),
  format: z.enum(["csv", "json", "jsonl"]).optional().meta({
    description: "`json` and `jsonl` both accept JSON Lines and arrays (default: detected)",
  }),
  separator: z.string().length(1).optional().meta({
    description: "The CSV separator (default: detected)",
  }),
  columns: queryList(ColumnName).optional().meta({
    description: "The column names of a CSV file without a header row; repeat for each column",
  }),
  table: QueryFlag.optional().meta({
    description: "true: write each row as one JSON object",
  }),
  keyColumn: ColumnName.optional().meta({ description: "With `table`: the column of the key" }),
  types: queryList(z.string()).optional().meta({
    description: "With `table`: `COLUMN:TYPE`, with the type string (default), number, boolean " +
      "or json; repeat for each column",
  }),
  schema: z.string().min(1).optional().meta({
    description: "Serialize values with the latest schema of this subject. An Avro schema also " +
      "provides the default column types",
  }),
  dialect: z.enum(["export", "compact"]).optional().meta({
    description: 'What `{"value":{"data":"x"}}` means: the text x (`export`, the default) or ' +
      "the object itself (`compact`)",
  }),
  message: MessageName.optional().meta({
    description: "The Protobuf message of values for which the file specifies none",
  }),
  keyMessage: MessageName.optional().meta({
    description: "The Protobuf message of keys for which the file specifies none",
  }),
});
export type ImportQuery = z.infer<typeof ImportQuery>;

const Line = Count.meta({ description: "The line on which the record starts, from 1" });
const FixOptions = z.array(z.string()).meta({
  description: "Query parameters that may resolve the problem, such as `table` or `encoding`",
});

/** A rejected record. */
export const RejectedRecord = z.object({
  line: Line,
  record: Count.optional().meta({ description: "The number of the record in the file, from 1" }),
  message: z.string(),
  options: FixOptions.optional(),
}).meta({ id: "RefusedLine" });

export const Imported = z.object({
  written: Count.meta({ description: "Records that the brokers acknowledged; 0 in a dry run" }),
  refused: Count.meta({ description: "Rejected records" }),
  problems: z.array(RejectedRecord).meta({ description: "The first 100 rejected records" }),
});
export type Imported = z.infer<typeof Imported>;

const PreviewContent = z.object({
  encoding: z.enum(["text", "hex", "schema"]),
  data: z.string(),
  size: Count.meta({ description: "Bytes that would be written" }),
  truncated: z.boolean(),
  schemaId: z.number().int().nullable(),
}).meta({ id: "ImportPreviewContent" });

export const PreviewRecord = z.object({
  line: Line,
  partition: PartitionIndex,
  timestamp: z.number().nullable().meta({ description: "Null: the time of the import" }),
  key: PreviewContent.nullable(),
  value: PreviewContent.nullable().meta({ description: "Null for a tombstone" }),
  headers: z.array(z.object({ name: z.string(), value: PreviewContent.nullable() })).meta({
    description: "The first 20",
  }),
}).meta({ id: "ImportPreviewRecord" });
export type PreviewRecord = z.infer<typeof PreviewRecord>;

export const FileProblem = z.object({
  line: Count,
  message: z.string(),
  options: FixOptions,
  encodings: z.array(z.object({ encoding: z.string(), text: z.string() })).meta({
    description: "If the text encoding is the cause: how the line reads in the likely encodings",
  }),
}).meta({ id: "ImportFileProblem" });
export type FileProblem = z.infer<typeof FileProblem>;

export const ImportReport = Imported.extend({
  ...planFields,
  detected: z.object({
    format: z.enum(["csv", "jsonl", "json"]),
    encoding: z.string(),
    separator: z.string().nullable(),
    columns: z.array(z.string()).nullable(),
  }).nullable().meta({ description: "Null if reading failed before the format was known" }),
  bytesRead: Count,
  records: Count.meta({
    description: "Valid records read so far; in a dry run, the records that would be written",
  }),
  tombstones: Count.meta({ description: "How many of `records` have a null value" }),
  skipped: Count.meta({ description: "Aborted, pending and control records of an export" }),
  alreadyWritten: Count.meta({
    description: "With `resume`: records that an earlier import has handled",
  }),
  unconfirmed: Count.meta({
    description: "Records that were sent but not acknowledged. They may be in the topic, and " +
      "resuming sends them again",
  }),
  unconfirmedRanges: z.array(
    z.object({ partition: PartitionIndex, records: Count, firstLine: Line, lastLine: Line }),
  ),
  resume: z.string().nullable().meta({
    description: "Send the same file with this token to write only the missing records, " +
      "including rejected records that you have fixed in place. Null if none are missing",
  }),
  preview: z.array(PreviewRecord).meta({ description: "In a dry run: the first 20 records" }),
  fileProblem: FileProblem.nullable().meta({
    description: "Why the file cannot be read or imported to its end",
  }),
}).meta({ id: "Imported" });
export type ImportReport = z.infer<typeof ImportReport>;

/** The body of an error response, if the import had started. A dry run fails in the same way. */
export const ImportFailure = ImportReport.extend(ApiError.shape).meta({ id: "ImportFailure" });
export type ImportFailure = z.infer<typeof ImportFailure>;

export const ImportStatus = ImportReport.extend({
  id: ImportId,
  topic: TopicName,
  state: z.enum(["running", "completed", "failed"]).meta({
    description: "While it is running, `resume` is a recent checkpoint: resuming from it skips " +
      "no record, but repeats those written since",
  }),
  error: ApiError.shape.error.nullable(),
}).meta({ id: "ImportStatus" });
export type ImportStatus = z.infer<typeof ImportStatus>;

const Offsets = z.record(PartitionKey, Offset).meta({
  description: "Offsets by partition",
});

export const ResendQuery = z.strictObject({ ...dryRunQuery });
export const ResendRequest = z.strictObject({
  to: TopicName.optional().meta({
    description: "Destination topic (default: the original topic from each record's headers)",
  }),
  header: z.string().min(1).max(1_000).optional().meta({
    description:
      "Header that holds the original topic (default: detect the headers of Kafka Connect, " +
      "Kafka Streams, Spring and share groups)",
  }),
  filter: RecordFilter.optional().meta({
    description: "Replay only records that match this filter",
  }),
  range: RecordRange.optional().meta({
    description: "Replay only records in these partitions, times or offsets",
  }),
  keyAs: Encoding.optional().meta({ description: "Encoding in which `filter` reads keys" }),
  valueAs: Encoding.optional().meta({ description: "Encoding in which `filter` reads values" }),
  from: Offsets.optional().meta({
    description: "To resume: `next.from` of the previous response",
  }),
  until: Offsets.optional().meta({
    description: "To resume: `next.until` of the previous response",
  }),
  keepHeaders: z.boolean().optional().meta({
    description: "Keep the error headers (default: remove them)",
  }),
}).meta({ id: "ResendRequest" });
export type ResendRequest = z.infer<typeof ResendRequest>;

export const Resent = z.object({
  ...planFields,
  topics: z.array(z.object({ topic: z.string(), records: Count })).meta({
    description: "Number of replayed records per destination topic",
  }),
  refused: Count.meta({
    description: "Number of records that could not be replayed; they remain in this topic",
  }),
  problems: z.array(z.object({ partition: PartitionIndex, offset: Offset, message: z.string() }))
    .meta({
      description: "The first 100 records that could not be replayed",
    }),
  next: z.object({ from: Offsets, until: Offsets }).nullable().meta({
    description:
      "Pass these in the next request to resume; null once all records that existed at the " +
      "start have been processed",
  }),
}).meta({ id: "Resent" });
export type Resent = z.infer<typeof Resent>;

export const GroupReplayRequest = ResendRequest.pick({ from: true, until: true }).extend({
  topic: TopicName.optional().meta({
    description: "Dead-letter topic (default: the group's errors.deadletterqueue.topic.name)",
  }),
}).meta({ id: "GroupReplayRequest" });
export type GroupReplayRequest = z.infer<typeof GroupReplayRequest>;

export const GroupReplayed = Resent.extend({
  topic: z.string().meta({ description: "The dead-letter topic" }),
  blockedPartitions: z.array(PartitionIndex).meta({
    description: "Partitions of the dead-letter topic that stopped at one of `problems`, such as " +
      "a missing permission. The next replay retries that record; other problems are skipped",
  }),
}).meta({ id: "GroupReplayed" });
export type GroupReplayed = z.infer<typeof GroupReplayed>;
