/** The history of a group, as reported by its members and by the test driver. */
import type { MemberEvent, Offsets } from "./events.ts";

export type GroupEvent =
  | MemberEvent & { readonly member: number }
  /** A member's process exited, after leaving or being killed. */
  | {
    readonly type: "ended";
    readonly at: number;
    readonly member: number;
    readonly isKilled: boolean;
  }
  /** An OffsetFetch response. `at` is a time before the request was sent. */
  | { readonly type: "fetched"; readonly at: number; readonly offsets: Offsets };

/** The interval of one scenario step. */
export interface Phase {
  readonly name: string;
  /** Unix time in microseconds. */
  readonly from: number;
  readonly to: number;
  /** The target of the injected fault. */
  readonly fault: "none" | "member" | "broker";
}

export interface History {
  readonly partitions: number;
  /** The number of records produced. Their IDs start at 0. */
  readonly records: number;
  /** In the order received. */
  readonly events: readonly GroupEvent[];
  /** In chronological order. */
  readonly phases: readonly Phase[];
  /** The log end offsets after all records were produced. */
  readonly endOffsets: Offsets;
}

/** Returns the events sorted by time. */
export function sortedByTime(events: readonly GroupEvent[]): GroupEvent[] {
  return events.toSorted((a, b) => a.at - b.at);
}

/**
 * Bounds for the current Unix time in microseconds, from a clock with millisecond resolution: one
 * is certainly in the past, and the other is no earlier than any event received so far.
 */
export const justBefore = () => (Date.now() - 1) * 1000;
export const justAfter = () => (Date.now() + 1) * 1000;

/** Resolves once `time` has passed, so that every process gives later actions a later timestamp. */
export async function sleepUntilAfter(time: number): Promise<void> {
  while (Date.now() * 1000 <= time) await new Promise((resolve) => setTimeout(resolve, 1));
}
