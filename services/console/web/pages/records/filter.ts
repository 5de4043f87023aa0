/** The record filter. It is stored in the URL, so that a view can be shared. */
import type { Record } from "../../../api/records.ts";
import type { RecordsFilter } from "../../data/records.ts";
import { parseTime } from "../../time.ts";

export const STARTS = ["newest", "oldest", "time", "offset"] as const;
export type Start = typeof STARTS[number];

export interface FilterInput {
  readonly start: Start;
  /** The time or offset as the user entered it. */
  readonly at: string;
  readonly partitions: string;
}

export function filterInputOf(query: URLSearchParams): FilterInput {
  return {
    start: STARTS.find((each) => each === query.get("from")) ?? "newest",
    at: query.get("at") ?? "",
    partitions: query.get("partition") ?? "",
  };
}

/** Identifies a record within its topic. */
export function recordKey({ partition, offset }: Pick<Record, "partition" | "offset">): string {
  return `${partition}-${offset}`;
}

/** The maximum number of partitions that a filter can list. */
const PARTITIONS_MAX = 1_000;

/** Parses a list such as `0, 2, 5-7`. Returns null if it is invalid. */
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

/** Returns null if the input is invalid or incomplete. */
export function filterOf(
  { start, at, partitions }: FilterInput,
  zone: string,
): RecordsFilter | null {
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
