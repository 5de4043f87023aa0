/** What part of a topic is shown, as the address has it: a view of messages can be sent to somebody. */
import type { Record } from "../../../api/records.ts";
import type { RecordsFilter } from "../../data/records.ts";
import { parseTime } from "../../time.ts";

export const STARTS = ["newest", "oldest", "time", "offset"] as const;
export type Start = typeof STARTS[number];

export interface Written {
  readonly start: Start;
  /** As somebody wrote it. */
  readonly at: string;
  readonly partitions: string;
}

export function writtenIn(query: URLSearchParams): Written {
  return {
    start: STARTS.find((each) => each === query.get("from")) ?? "newest",
    at: query.get("at") ?? "",
    partitions: query.get("partition") ?? "",
  };
}

/** Names one record within its topic. */
export function recordKey({ partition, offset }: Pick<Record, "partition" | "offset">): string {
  return `${partition}-${offset}`;
}

/** No more are listed one by one. */
const PARTITIONS_MAX = 1_000;

/** `0, 2, 5-7`; null where it is something else. */
export function parsePartitions(text: string): number[] | null {
  const partitions = new Set<number>();
  for (const part of text.split(/[,\s]+/).filter((part) => part !== "")) {
    const match = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(part);
    if (match === null) return null;
    const [from, to] = [Number(match[1]), Number(match[2] ?? match[1])];
    if (to < from || to - from >= PARTITIONS_MAX) return null;
    for (let partition = from; partition <= to; partition++) partitions.add(partition);
  }
  return partitions.size > PARTITIONS_MAX ? null : [...partitions];
}

/** Null where something is written that cannot be, or not yet. */
export function filterOf({ start, at, partitions }: Written, zone: string): RecordsFilter | null {
  const numbers = parsePartitions(partitions);
  if (numbers === null) return null;
  if (start === "newest" || start === "oldest") return { partitions: numbers, from: start };
  if (start === "offset") {
    const offset = at.replaceAll(",", "").trim();
    return /^\d{1,19}$/.test(offset) ? { partitions: numbers, from: "oldest", offset } : null;
  }
  const time = parseTime(at, zone);
  return time === null ? null : { partitions: numbers, from: "oldest", time: String(time) };
}
