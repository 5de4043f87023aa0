/** Schemas for topic searches and exports: `/topics/{topic}/searches`, `/searches/{id}`. */
import { z } from "zod";
import { isUnixSeconds } from "../../../lib/text/date_time.ts";
import { Count, Offset, PartitionIndex, QueryFlag, queryInteger, Timestamp } from "./common.ts";
import { Encoding, INVALID_TIME, Record, Unreadable } from "./records.ts";

/** The default number of matches after which a search pauses. */
export const MATCHES_LIMIT = 500;
export const MATCHES_LIMIT_MAX = 10_000;

/** The maximum number of individually selected records. */
export const SELECTED_RECORDS_MAX = 1_000;

export const Time = z.union([
  Timestamp.refine((value) => !isUnixSeconds(value), { error: INVALID_TIME }),
  z.iso.datetime({ offset: true }).transform((text) => Date.parse(text)),
], { error: INVALID_TIME }).meta({
  description: "ISO 8601 with a time zone, or Unix time in milliseconds",
});

/** A record matches if it meets all conditions. Masked data never matches. */
export const RecordFilter = z.strictObject({
  text: z.string().min(1).max(1_000).optional().meta({
    description: "Match records whose key, value or headers contain this string",
    example: "c-17",
  }),
  terms: z.array(z.string().min(1).max(1_000)).max(20).optional().meta({
    description: "Like `text`, for several strings that must all occur",
  }),
  ignoreCase: z.boolean().optional().meta({
    description: "Match `text` and `terms` case-insensitively",
  }),
  patterns: z.array(z.string().min(1).max(1_000)).max(5).optional().meta({
    description: "RE2 regular expressions. Each must match within the key, the value or a header",
    example: ["c-1[0-9]+"],
  }),
  key: z.string().max(10_000).optional().meta({
    description: "Match records with exactly this key, as displayed",
  }),
  fields: z.array(z.string().min(1).max(1_000)).max(20).optional().meta({
    description:
      "Conditions on fields of JSON values, with ==, !=, <, <=, >, >=, contains, matches or " +
      "exists. Numbers are compared exactly",
    example: ["$.customer.id == 9007199254740993", '$.state contains "paid"'],
  }),
  headers: z.array(z.strictObject({
    name: z.string().max(1_000),
    value: z.string().max(10_000).optional(),
  })).max(20).optional().meta({
    description: "Match records that have these headers, and these values if specified. A " +
      "binary value is specified in hex, or as an integer if it has 2, 4 or 8 bytes",
  }),
  tombstones: z.boolean().optional().meta({
    description: "true: match only tombstones; false: exclude tombstones",
  }),
  isolation: z.enum(["committed", "uncommitted"]).optional().meta({
    description:
      "`committed` omits open and aborted transactions (default: `committed` for exports, otherwise `uncommitted`)",
  }),
}).meta({ id: "RecordFilter" });
export type RecordFilter = z.infer<typeof RecordFilter>;

/** The part of a topic to read. A record must be within all bounds. */
export const RecordRange = z.strictObject({
  partitions: z.array(PartitionIndex).min(1).max(10_000).optional().meta({
    description: "Partitions to search (default: all)",
  }),
  from: Time.optional().meta({ description: "Match records at or after this time" }),
  to: Time.optional().meta({ description: "Match records before this time" }),
  offset: Offset.optional().meta({
    description: "Match records at or after this offset, in each partition",
  }),
  records: z.array(z.strictObject({ partition: PartitionIndex, offset: Offset })).min(1)
    .max(SELECTED_RECORDS_MAX).optional().meta({
      description: "Match only these records. Records that no longer exist are omitted",
    }),
}).meta({ id: "RecordRange" });
export type RecordRange = z.infer<typeof RecordRange>;

export const SearchRequest = RecordFilter.extend({
  ...RecordRange.shape,
  order: z.enum(["newest", "oldest", "offset"]).optional().meta({
    description: "Result order; `offset` scans one partition at a time (default: `newest`)",
  }),
  limit: z.number().int().min(1).max(MATCHES_LIMIT_MAX).optional().meta({
    description: `Pause after this many matches (default: ${MATCHES_LIMIT})`,
  }),
  keyAs: Encoding.optional(),
  valueAs: Encoding.optional(),
}).meta({ id: "SearchRequest" });
export type SearchRequest = z.infer<typeof SearchRequest>;

export const ExportRequest = SearchRequest.omit({ limit: true }).meta({ id: "ExportRequest" });

export const ExportQuery = z.strictObject({
  format: z.enum(["jsonl", "csv"]).optional().meta({
    description: "JSON Lines or CSV; both can be imported again (default: `jsonl`)",
  }),
  bom: QueryFlag.optional().meta({
    description: "true: start with a UTF-8 byte-order mark, which Excel needs for CSV",
  }),
  isolation: RecordFilter.shape.isolation.meta({
    description: "Overrides `isolation` of the search or the request body (default: `committed`)",
  }),
  order: SearchRequest.shape.order.meta({
    description: "Overrides `order` of the search or the request body (default: `oldest`)",
  }),
});
export type ExportQuery = z.infer<typeof ExportQuery>;

export const SEARCH_STATES = ["waiting", "running", "paused", "done", "failed"] as const;

export const Search = z.object({
  id: z.string(),
  topic: z.string(),
  state: z.enum(SEARCH_STATES).meta({
    description:
      "`waiting`: queued behind other searches. `paused`: can be resumed. `done`: the scan is " +
      "complete",
  }),
  pausedBy: z.enum(["matches", "bytes", "nobody"]).nullable().meta({
    description:
      "`matches`: the match limit was reached. `bytes`: the scan limit of 1 GiB was reached. " +
      "`nobody`: no client has polled the search recently",
  }),
  error: z.string().nullable(),
  searchedBytes: Count,
  totalBytes: Count.meta({ description: "Bytes to scan; an estimate until the search is done" }),
  searchedRecords: Count,
  reachedTime: Timestamp.nullable().meta({
    description: "The timestamp that the scan has reached",
  }),
  found: Count,
  items: z.array(Record).meta({ description: "Matching records, starting at index `after`" }),
  next: Count.meta({ description: "Pass as `after` to get the next matches" }),
  unreadable: z.array(Unreadable).meta({
    description: "Offset ranges that could not be searched (at most 100)",
  }),
}).meta({ id: "Search" });
export type Search = z.infer<typeof Search>;

export const SearchQuery = z.strictObject({
  after: queryInteger(0, Number.MAX_SAFE_INTEGER).optional().meta({
    description: "Number of matches to skip because you already have them",
  }),
});
