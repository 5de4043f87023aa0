/**
 * What goes over the WebSocket `/api/v1/live`: JSON, one message a frame.
 *
 * Numbers come whole at first, then what has changed, twice a second at most. They have the form that REST
 * gives them: `topics` that of `GET /topics`, `topic:NAME` of `/topics/NAME`, `groups` of `/groups`, `group:ID`
 * of `/groups/ID`, `metrics` of `/history`.
 */
import { z } from "zod";
import { Offset, PartitionIndex } from "./common.ts";
import { Encoding, type Record } from "./records.ts";
import { RecordFilter, Time } from "./searches.ts";

const Channel = z.string().max(1_000).regex(
  /^(?:topics|groups|metrics|(?:topic|records|group):[^]+)$/,
  {
    error: "There are the channels topics, topic:NAME, records:NAME, groups, group:ID and metrics",
  },
);

/** Where records begin: at the newest, the oldest, a time, or where somebody has left off. */
const RecordsFrom = z.union([
  z.enum(["newest", "oldest"]),
  z.strictObject({ time: Time }),
  z.strictObject({ offsets: z.record(z.string().regex(/^\d{1,9}$/), Offset) }),
]);

export const Subscribe = z.strictObject({
  subscribe: Channel,
  /** For `topics` and `groups`: parameters of the list, as REST has them (`q`, `sort`, `limit`). */
  query: z.record(z.string(), z.union([z.string(), z.array(z.string())])).optional(),
  /** The rest is for `records:NAME`. */
  partitions: z.array(PartitionIndex).min(1).max(10_000).optional(),
  from: RecordsFrom.optional(),
  filter: RecordFilter.optional(),
  keyAs: Encoding.optional(),
  valueAs: Encoding.optional(),
});
export type Subscribe = z.infer<typeof Subscribe>;

export const Unsubscribe = z.strictObject({ unsubscribe: Channel });
export const LiveRequest = z.union([Subscribe, Unsubscribe]);
export type LiveRequest = z.input<typeof LiveRequest>;

/** New records, in order in each partition. */
export interface LiveRecords {
  readonly type: "records";
  readonly channel: string;
  readonly items: readonly Record[];
  /** Give these as `from.offsets` to go on after a lost connection. */
  readonly next: { readonly [partition: string]: string };
  /** So many records were passed over: the reader was too slow for them, or they were deleted before. */
  readonly leftOut: number;
  /** Partitions that cannot be read now. They resume at their offset when their leader is back. */
  readonly unavailablePartitions: readonly number[];
}

/** Entries of a list that are new or have changed, whole, and the names of those that are not in it now. */
export interface LiveList<T> {
  readonly type: "list";
  readonly channel: string;
  readonly items: readonly T[];
  readonly removed: readonly string[];
  /** Entries of all pages together. */
  readonly total: number;
  /** For `groups`, as in the REST response. */
  readonly unavailableCoordinators?: readonly number[];
}

/** The fields of a thing that have changed. */
export interface LiveChanges<T> {
  readonly type: "changes";
  readonly channel: string;
  readonly changes: Partial<T>;
}

/** A channel that has come to its end, or a request that was refused (`channel` is null). */
export interface LiveError {
  readonly type: "error";
  readonly channel: string | null;
  readonly error: { readonly name: string; readonly message: string };
}

/** The channel's last values are stale. It stays subscribed, and sends all values again once they are known. */
export interface LiveUnavailable {
  readonly type: "unavailable";
  readonly channel: string;
  readonly error: LiveError["error"];
}

/** Sent when nothing else was for a while. */
export interface LiveHeartbeat {
  readonly type: "heartbeat";
}

export type LiveMessage<T = unknown> =
  | LiveRecords
  | LiveList<T>
  | LiveChanges<T>
  | LiveError
  | LiveUnavailable
  | LiveHeartbeat;
