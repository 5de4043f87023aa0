/** Searches through a topic: `/topics/{topic}/searches`, `/searches/{id}`; what they find can be exported. */
import { z } from "zod";
import { Count, PartitionIndex, QueryFlag, queryInteger, Timestamp } from "./common.ts";
import { Encoding, Record, Unreadable } from "./records.ts";

/** A search pauses when it has found so many, unless told. */
export const MATCHES_LIMIT = 500;
export const MATCHES_LIMIT_MAX = 10_000;

/** A time as a person or a program writes it. */
export const Time = z.union([
  Timestamp,
  z.iso.datetime({ offset: true }).transform((text) => Date.parse(text)),
]).meta({ description: "ISO 8601 with its zone, or milliseconds since 1970" });

/** Which records are wanted: those for which all of this holds. Nothing hidden is found. */
export const RecordFilter = z.strictObject({
  text: z.string().min(1).max(1_000).optional().meta({
    description: "This text is in the key, the value or a header",
    example: "c-17",
  }),
  ignoreCase: z.boolean().optional().meta({
    description: "Small and capital letters are the same",
  }),
  key: z.string().max(10_000).optional().meta({
    description: "The key is exactly this, as it is shown",
  }),
  fields: z.array(z.string().min(1).max(1_000)).max(20).optional().meta({
    description:
      "Conditions on fields of JSON values, with ==, !=, <, <=, >, >=, contains or exists. " +
      "Numbers are compared exactly",
    example: ["$.customer.id == 9007199254740993", '$.state contains "paid"'],
  }),
  headers: z.array(z.strictObject({
    name: z.string().max(1_000),
    value: z.string().max(10_000).optional(),
  })).max(20).optional().meta({
    description: "It has headers of these names, and values if given",
  }),
  tombstones: z.boolean().optional().meta({
    description: "true: only records whose value is null; false: only others",
  }),
  isolation: z.enum(["committed", "uncommitted"]).optional().meta({
    description:
      "`committed` omits open and aborted transactions (default: `committed` for exports, otherwise `uncommitted`)",
  }),
}).meta({ id: "RecordFilter" });
export type RecordFilter = z.infer<typeof RecordFilter>;

export const SearchRequest = RecordFilter.extend({
  partitions: z.array(PartitionIndex).min(1).max(10_000).optional().meta({
    description: "All partitions, unless given",
  }),
  from: Time.optional().meta({ description: "Only records of this time or later" }),
  to: Time.optional().meta({ description: "Only records before this time" }),
  order: z.enum(["newest", "oldest", "offset"]).optional().meta({
    description:
      "`newest`: the newest first, unless given. `offset`: one partition after the other",
  }),
  limit: z.number().int().min(1).max(MATCHES_LIMIT_MAX).optional().meta({
    description: `It pauses when it has found so many: ${MATCHES_LIMIT}, unless given`,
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
    description: "`waiting`: others are at work. `paused`: it can go on. `done`: all is searched",
  }),
  pausedBy: z.enum(["matches", "bytes", "nobody"]).nullable().meta({
    description:
      "`matches`: it has found as many as were wanted. `bytes`: it has searched 1 GiB. " +
      "`nobody`: nobody has asked for it for a while",
  }),
  error: z.string().nullable(),
  searchedBytes: Count,
  totalBytes: Count.meta({ description: "As far as it is known; exact once it is done" }),
  searchedRecords: Count,
  reachedTime: Timestamp.nullable().meta({ description: "All up to this time is searched" }),
  found: Count,
  items: z.array(Record).meta({ description: "What was found, from `after` on" }),
  next: Count.meta({ description: "Give this as `after` for what comes next" }),
  unreadable: z.array(Unreadable).meta({ description: "What could not be searched; 100 at most" }),
}).meta({ id: "Search" });
export type Search = z.infer<typeof Search>;

export const SearchQuery = z.strictObject({
  after: queryInteger(0, Number.MAX_SAFE_INTEGER).optional().meta({
    description: "So many of those that were found are known already",
  }),
});
