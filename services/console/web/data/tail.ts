/** New records of a topic, as they are written. */
import { useEffect, useState } from "react";
import type { Record } from "../../api/records.ts";
import { listen } from "./live.ts";

/** So many are kept; what is older is found in the topic. */
const KEPT_MAX = 10_000;
/** New records are shown so often, in milliseconds: more could not be read, and would keep the page busy. */
const SHOWN_MS = 100;

export interface Tail {
  /** The newest first. */
  readonly items: readonly Record[];
  /** How many have come since it began, also those that are not kept any more. */
  readonly count: number;
  /** How many came too fast to be sent here. */
  readonly leftOut: number;
  /** Partitions that cannot be read now. Null until the server has reported them. */
  readonly unavailablePartitions: readonly number[] | null;
  /** Why there will be no more. */
  readonly error: string | null;
}

const NOTHING: Tail = { items: [], count: 0, leftOut: 0, unavailablePartitions: null, error: null };

export interface TailStart {
  readonly topic: string;
  /** None for all. */
  readonly partitions: readonly number[];
  /** Tells the first offset of each partition that is to come; asked once, when the tail begins. */
  readonly offsets: () => Readonly<{ [partition: string]: string }>;
}

/** `start` is read when the tail begins; null ends it. */
export function useTail(start: TailStart | null): Tail {
  const [tail, setTail] = useState(NOTHING);
  const key = start && JSON.stringify([start.topic, start.partitions]);
  useEffect(() => {
    setTail(NOTHING);
    if (start === null) return;
    let offsets = start.offsets();
    let waiting: Record[] = [];
    let leftOut = 0;
    let unavailable: string | null = null;
    let timer = 0;
    const show = () => {
      timer = 0;
      const [items, missed] = [waiting.reverse(), leftOut];
      waiting = [];
      leftOut = 0;
      setTail((tail) => ({
        ...tail,
        items: [...items, ...tail.items].slice(0, KEPT_MAX),
        count: tail.count + items.length,
        leftOut: tail.leftOut + missed,
      }));
    };
    const stop = listen({
      channel: `records:${start.topic}`,
      request: () => ({
        from: { offsets: { ...offsets } },
        ...(start.partitions.length === 0 ? {} : { partitions: [...start.partitions] }),
      }),
      onMessage: (message) => {
        if (message.type === "error") {
          return setTail((tail) => ({ ...tail, error: message.error.message }));
        }
        if (message.type !== "records") return;
        offsets = { ...offsets, ...message.next };
        const { unavailablePartitions } = message;
        if (unavailablePartitions.join() !== unavailable) {
          unavailable = unavailablePartitions.join();
          setTail((tail) => ({ ...tail, unavailablePartitions }));
        }
        for (const item of message.items) waiting.push(item);
        leftOut += message.leftOut;
        if (waiting.length > 0 || leftOut > 0) timer ||= setTimeout(show, SHOWN_MS);
      },
    });
    return () => {
      stop();
      clearTimeout(timer);
    };
  }, [key]);
  return tail;
}

/**
 * The `partitions` of a tail, or null if none is available. An unavailable partition has no start offset, and
 * would fail the whole subscription.
 */
export function followedPartitions(
  selected: readonly number[],
  count: number,
  unavailable: readonly number[],
): readonly number[] | null {
  if (unavailable.length === 0) return selected;
  const wanted = selected.length > 0 ? selected : Array.from({ length: count }, (_, i) => i);
  const available = wanted.filter((partition) => !unavailable.includes(partition));
  return available.length === 0 ? null : available;
}

/** Where a tail has to begin that is to follow these records without a gap. */
export function followingOffsets(
  records: readonly Record[],
  ends: readonly { readonly partition: number; readonly end: string | null }[],
): { [partition: string]: string } {
  const offsets: { [partition: string]: string } = {};
  for (const { partition, end } of ends) if (end !== null) offsets[partition] = end;
  const seen = new Map<number, bigint>();
  for (const { partition, offset } of records) {
    const next = BigInt(offset) + 1n;
    if (next > (seen.get(partition) ?? -1n)) seen.set(partition, next);
  }
  for (const [partition, next] of seen) offsets[partition] = String(next);
  return offsets;
}
