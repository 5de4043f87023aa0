/**
 * The format of a queue's topic of delayed jobs (ADR 48). Each level is a partition that holds all its jobs for the
 * same time. All times are the broker's.
 */
import { DELAYED_SUFFIX } from "./derived_topic.ts";
import type { Record } from "./records/read.ts";

export const LEVELS = 24;

/** Unix time in milliseconds, or "+" and the delay after the record's timestamp. */
export const DUE_HEADER = "__takhin.job.due";

/** A job leaves a level with a quarter of the holding time to spare, in which a burst ahead of it can move on. */
const SLACK = 1.25;

const decoder = new TextDecoder();

/** The group that forwards the jobs has the same name. All share groups of the queue's topic use it. */
export const delayedTopicOf = (queue: string): string => queue + DELAYED_SUFFIX;

/** The inverse of `delayedTopicOf`. Returns null for any other name. */
export const queueOfDelayed = (name: string): string | null =>
  name.endsWith(DELAYED_SUFFIX) ? name.slice(0, -DELAYED_SUFFIX.length) : null;

/** The time for which a level holds a job. Level 0 is an exception: it holds each job until it is due. */
export const holdMs = (level: number): number => 250 * 2 ** level;

/** A job enters the highest level for which it has at least this much time left. */
export function remainingMsMin(level: number): number {
  if (level === 0) return -Infinity;
  return level < LEVELS ? holdMs(level) * SLACK : Infinity;
}

/** Like any record in the queue's topic, one without a due time is a job that can run now. */
export function dueTimeOf({ headers, timestamp }: Pick<Record, "headers" | "timestamp">): number {
  const value = headers.findLast(([name]) => decoder.decode(name) === DUE_HEADER)?.[1];
  const text = value ? decoder.decode(value) : "";
  if (!/^\+?\d{1,15} *$/.test(text)) return timestamp;
  return Number(text) + (text.startsWith("+") ? timestamp : 0);
}
