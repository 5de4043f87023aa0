/**
 * Messages of the WebSocket `/api/v1/live`. Each frame holds one JSON message.
 *
 * A metrics channel sends a full snapshot first, then only changes, at most twice per second.
 * Payloads match the REST responses: `topics` matches `GET /topics`, `topic:NAME` matches
 * `/topics/NAME`, `groups` matches `/groups`, `group:ID` matches `/groups/ID`, and `metrics`
 * matches `/history`.
 */
import { z } from "zod";
import { Offset, PartitionIndex, PartitionKey } from "./common.ts";
import { Encoding, type Record } from "./records.ts";
import { RecordFilter, Time } from "./searches.ts";

const Channel = z.string().max(1_000).regex(
  /^(?:topics|groups|metrics|(?:topic|records|group):[^]+)$/,
  {
    error:
      "Unknown channel; expected topics, topic:NAME, records:NAME, groups, group:ID or metrics",
  },
);

/** The start position: the newest or oldest record, a timestamp, or offsets to resume from. */
const RecordsFrom = z.union([
  z.enum(["newest", "oldest"]),
  z.strictObject({ time: Time }),
  z.strictObject({ offsets: z.record(PartitionKey, Offset) }),
]);

export const Subscribe = z.strictObject({
  subscribe: Channel,
  /** For `topics` and `groups`: the REST list parameters (`q`, `sort`, `limit`). */
  query: z.record(z.string(), z.union([z.string(), z.array(z.string())])).optional(),
  /** The remaining fields apply to `records:NAME`. */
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

/** New records, in offset order within each partition. */
export interface LiveRecords {
  readonly type: "records";
  readonly channel: string;
  readonly items: readonly Record[];
  /** Pass as `from.offsets` to resume after a disconnect. */
  readonly next: { readonly [partition: string]: string };
  /** The number of records skipped because the client was too slow or they had been deleted. */
  readonly leftOut: number;
  /** Partitions that cannot be read now. They resume at their offset when their leader is back. */
  readonly unavailablePartitions: readonly number[];
}

/** The list items that were added or changed, in full, and the names of removed items. */
export interface LiveList<T> {
  readonly type: "list";
  readonly channel: string;
  readonly items: readonly T[];
  readonly removed: readonly string[];
  /** The total number of items across all pages. */
  readonly total: number;
  /** For `groups`, as in the REST response. */
  readonly unavailableCoordinators?: readonly number[];
}

/** The changed fields of an object. */
export interface LiveChanges<T> {
  readonly type: "changes";
  readonly channel: string;
  readonly changes: Partial<T>;
}

/** Reports that a channel was closed, or that a request was rejected (`channel` is null). */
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

/** Sent when the connection has been idle. */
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
