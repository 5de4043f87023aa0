/** What the routes of the REST API have in common: kinds of numbers, pages of lists, errors, notices. */
import { z } from "zod";

/** Any 64-bit number as decimal text, since JavaScript and many parsers of JSON have 53 bits only. */
export const Int64 = z.string().regex(/^-?\d{1,19}$/).meta({
  description: "A 64-bit number as decimal text",
  example: "9007199254740993",
});

export const Offset = z.string().regex(/^\d{1,19}$/).meta({
  description: "An offset, as decimal text",
  example: "881204",
});
export type Offset = z.infer<typeof Offset>;

export const Timestamp = z.number().int().meta({
  description: "Milliseconds since 1970, UTC",
  example: 1767225600000,
});

/** Counts and sizes, which stay within the numbers that JSON's readers have. */
export const Count = z.number().int().min(0);

export const TopicName = z.string().min(1).max(249).regex(/^[\w.-]+$/).meta({
  description: "A topic's name",
  example: "orders",
});

export const PartitionIndex = z.number().int().min(0).max(0x7fffffff).meta({ example: 0 });

/** How queries write a number. */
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

/** A parameter that may be given several times. */
export function queryList<T extends z.ZodType>(item: T, max = 1_000) {
  return z.preprocess(
    (given) => given === undefined || Array.isArray(given) ? given : [given],
    z.array(item).min(1).max(max),
  );
}

/** Entries of a page, unless asked for, and at most. */
export const PAGE_LIMIT = 100;
export const PAGE_LIMIT_MAX = 1_000;

export const SortOrder = z.enum(["asc", "desc"]);
export type SortOrder = z.infer<typeof SortOrder>;

/** The parameters of a list that is sorted by one of `sorts`, by the first unless told. */
export function listQuery<const S extends readonly [string, ...string[]]>(sorts: S) {
  return {
    q: z.string().max(500).optional().meta({
      description: "Only what contains this text, in small or capital letters",
    }),
    sort: z.enum(sorts).optional().meta({ description: `By ${sorts[0]}, unless given` }),
    order: SortOrder.optional().meta({
      description: "Ascending for names, descending for numbers, unless given",
    }),
    limit: queryInteger(1, PAGE_LIMIT_MAX).optional().meta({
      description: `Entries of the page: ${PAGE_LIMIT}, unless given`,
    }),
    after: z.string().max(4_000).optional().meta({
      description: "`next` of the page before, to go on after it",
    }),
  };
}

/** A page of a list. */
export function listOf<T extends z.ZodType>(item: T, id: string) {
  return z.object({
    items: z.array(item),
    total: Count.meta({ description: "Entries of all pages together" }),
    next: z.string().nullable().meta({
      description: "Give this as `after` for the next page; null for the last one",
    }),
  }).meta({ id });
}
export interface List<T> {
  readonly items: readonly T[];
  readonly total: number;
  readonly next: string | null;
}

/** Something that a person should know: a problem, a warning, why something stands still. */
export const Notice = z.object({
  code: z.string().meta({
    description: "What it is, for programs and translations",
    example: "underReplicated",
  }),
  message: z.string().meta({ description: "The same in words" }),
  remedy: z.string().nullable().meta({ description: "What to do about it" }),
  values: z.record(z.string(), z.union([z.string(), z.number()])).meta({
    description: "Names and numbers of the message",
  }),
}).meta({ id: "Notice" });
export type Notice = z.infer<typeof Notice>;

export const ApiError = z.object({
  error: z.object({
    name: z.string().meta({
      description: "Kafka's name of the error, such as UNKNOWN_TOPIC_OR_PARTITION",
      example: "INVALID_REQUEST",
    }),
    message: z.string().meta({ description: "What is wrong, and what to do about it" }),
    field: z.string().optional().meta({
      description: "The parameter or the field of the body that it is about",
      example: "configs.retention.ms",
    }),
  }),
}).meta({ id: "Error" });
export type ApiError = z.infer<typeof ApiError>;

/** With `dryRun=true`, a change is checked and told, and nothing is done. */
export const dryRunQuery = {
  dryRun: QueryFlag.optional().meta({
    description: "true: check and tell what would happen, and change nothing",
  }),
};

/** What each answer to a change has. */
export const planFields = {
  dryRun: z.boolean().meta({ description: "Whether this only tells what would happen" }),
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

/** Of what is gathered from the processes of all brokers. */
export const MissingNodes = z.array(z.number().int()).meta({
  description: "Brokers that are not in it: they did not answer, or serve nothing by HTTP",
});
