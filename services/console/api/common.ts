/** Schemas shared by the REST API's routes: numeric types, pagination, errors and notices. */
import { z } from "zod";

/**
 * Encoded as a string because JavaScript and many JSON parsers have only 53 bits of integer
 * precision.
 */
export const Int64 = z.string().regex(/^-?\d{1,19}$/, { error: "Expected a 64-bit integer" }).meta({
  description: "A 64-bit integer as a decimal string",
  example: "9007199254740993",
});

export const Offset = z.string().regex(/^\d{1,19}$/, {
  error: "Expected an offset: digits only, such as 881204",
}).meta({
  description: "An offset as a decimal string",
  example: "881204",
});
export type Offset = z.infer<typeof Offset>;

export const Timestamp = z.number().int().meta({
  description: "Unix time in milliseconds",
  example: 1767225600000,
});

/** A count or size. These stay within the safe integer range, so they are JSON numbers. */
export const Count = z.number().int().min(0);

export const TopicName = z.string().min(1).max(249).regex(/^[\w.-]+$/, {
  error: "Expected only letters (a-z, A-Z), digits, periods, hyphens and underscores",
}).meta({
  description: "Topic name",
  example: "orders",
});

export const PartitionIndex = z.number().int().min(0).max(0x7fffffff).meta({ example: 0 });

/** A partition number as the key of a JSON object. */
export const PartitionKey = z.string().regex(/^\d{1,9}$/, { error: "Expected a partition number" });

/** An integer query parameter. */
export function queryInteger(min: number, max: number) {
  return z.preprocess(
    (text) => typeof text === "string" && /^-?\d{1,16}$/.test(text) ? Number(text) : text,
    z.number().int().min(min).max(max),
  );
}

export const QueryFlag = z.preprocess(
  (text) => text === "true" ? true : text === "false" ? false : text,
  z.boolean(),
);

/** A query parameter that can be repeated. */
export function queryList<T extends z.ZodType>(item: T, max = 1_000) {
  return z.preprocess(
    (value) => value === undefined || Array.isArray(value) ? value : [value],
    z.array(item).min(1).max(max),
  );
}

/** The default and maximum page size. */
export const PAGE_LIMIT = 100;
export const PAGE_LIMIT_MAX = 1_000;

export const SortOrder = z.enum(["asc", "desc"]);
export type SortOrder = z.infer<typeof SortOrder>;

/**
 * Returns the query parameters of a list that can be sorted by one of `sorts`. The first is the
 * default.
 */
export function listQuery<const S extends readonly [string, ...string[]]>(sorts: S) {
  return {
    q: z.string().max(500).optional().meta({
      description: "Return only items that contain this string (case-insensitive)",
    }),
    sort: z.enum(sorts).optional().meta({ description: `Field to sort by (default: ${sorts[0]})` }),
    order: SortOrder.optional().meta({
      description: "Sort order (default: ascending for names, descending for numbers)",
    }),
    limit: queryInteger(1, PAGE_LIMIT_MAX).optional().meta({
      description: `Page size (default: ${PAGE_LIMIT})`,
    }),
    after: z.string().max(4_000).optional().meta({
      description: "Pagination cursor: the `next` value of the previous page",
    }),
  };
}

/** Returns the schema for one page of a list. */
export function listOf<T extends z.ZodType>(item: T, id: string) {
  return z.object({
    items: z.array(item),
    total: Count.meta({ description: "Total number of items across all pages" }),
    next: z.string().nullable().meta({
      description: "Pass as `after` to get the next page; null on the last page",
    }),
  }).meta({ id });
}
export interface List<T> {
  readonly items: readonly T[];
  readonly total: number;
  readonly next: string | null;
}

/** A message for the user: a problem, a warning, or the reason for a stall. */
export const Notice = z.object({
  code: z.string().meta({
    description: "Stable identifier for programs and translations",
    example: "underReplicated",
  }),
  message: z.string().meta({ description: "Human-readable description" }),
  remedy: z.string().nullable().meta({ description: "Suggested fix" }),
  values: z.record(z.string(), z.union([z.string(), z.number()])).meta({
    description: "The names and numbers used in the message",
  }),
}).meta({ id: "Notice" });
export type Notice = z.infer<typeof Notice>;

export const ApiError = z.object({
  error: z.object({
    name: z.string().meta({
      description: "Kafka error name, such as UNKNOWN_TOPIC_OR_PARTITION",
      example: "INVALID_REQUEST",
    }),
    message: z.string().meta({ description: "What failed and how to fix it" }),
    field: z.string().optional().meta({
      description: "The parameter or body field that caused the error",
      example: "configs.retention.ms",
    }),
  }),
}).meta({ id: "Error" });
export type ApiError = z.infer<typeof ApiError>;

export const dryRunQuery = {
  dryRun: QueryFlag.optional().meta({
    description: "Validate the request and report its effect without changing anything",
  }),
};

/** Fields that every response to a change includes. */
export const planFields = {
  dryRun: z.boolean().meta({ description: "Whether this was a dry run" }),
  warnings: z.array(Notice),
};

export const UnavailablePartitions = z.array(PartitionIndex).meta({
  description: "Partitions whose leader is offline or not responding. If there are any, totals " +
    "are lower bounds, or null if nothing is known",
});

export const UnavailableCoordinators = z.array(z.number().int()).meta({
  description: "Brokers whose groups or transactions are missing, because their coordinator is " +
    "unavailable. If there are any, counts are lower bounds, or null if nothing is known",
});

/** For responses that are aggregated from all brokers. */
export const MissingNodes = z.array(z.number().int()).meta({
  description:
    "Brokers whose data is missing because they did not respond or have no HTTP listener",
});
