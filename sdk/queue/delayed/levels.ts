/** Decides where and how long a delayed job waits (ADR 48). Only the first jobs of a level need to be in memory. */
import { isDate } from "node:util/types";
import { DUE_HEADER, dueTimeOf, holdMs, remainingMsMin } from "../../../protocol/delayed_jobs.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import type { Record } from "../../../protocol/records/read.ts";
import type { AddOptions } from "../api.d.ts";
import { textOf } from "../jobs.ts";

/** The header has a fixed length, so that a job that fits the size limit once fits it at every level. */
const DUE_LENGTH = 16;

/** A longer delay is usually a Unix time, or has the wrong unit. */
const DELAY_MS_MAX = 10 * 366 * 86_400_000;

/** An earlier time, before 1973, is usually in seconds, and the job would run immediately. */
const DUE_MS_MIN = 1e11;

const encoder = new TextEncoder();

export function levelFor(remainingMs: number): number {
  let level = 0;
  while (remainingMsMin(level + 1) <= remainingMs) level++;
  return level;
}

/** A record for a level, or for the queue if it has none. */
export interface Hop {
  readonly record: RecordInput;
  readonly level?: number;
}

export type Due = { readonly delayMs: number } | { readonly dueMs: number };

/** Returns null for an immediate job. Throws `TypeError` or `RangeError`. */
export function dueOf({ delayMs, runAt }: AddOptions, nowMs: number): Due | null {
  if (runAt !== undefined) {
    if (delayMs !== undefined) throw new TypeError("Set either delayMs or runAt, but not both");
    const dueMs = isDate(runAt) ? runAt.getTime() : runAt;
    if (isBetween(dueMs, DUE_MS_MIN, nowMs + DELAY_MS_MAX)) return { dueMs: Math.ceil(dueMs) };
    throw new RangeError(
      `Invalid runAt ${runAt}: use a Date or Unix time in milliseconds, at most 10 years from now`,
    );
  }
  if (delayMs === undefined || isBetween(delayMs, -DELAY_MS_MAX, 0)) return null;
  if (isBetween(delayMs, 0, DELAY_MS_MAX)) return { delayMs: Math.ceil(delayMs) };
  throw new RangeError(
    `Invalid delayMs ${delayMs}: use a number within ±${DELAY_MS_MAX} (10 years)`,
  );
}

const isBetween = (value: unknown, min: number, max: number): boolean =>
  typeof value === "number" && value >= min && value <= max;

/** `record.timestamp` must be the current time. */
export function delayed(record: RecordInput, due: Due): Hop {
  const [text, remainingMs] = "delayMs" in due
    ? [`+${due.delayMs}`, due.delayMs]
    : [String(due.dueMs), due.dueMs - record.timestamp];
  const header = [encoder.encode(DUE_HEADER), encoder.encode(text.padEnd(DUE_LENGTH))] as const;
  const headers = [...record.headers ?? [], header];
  return { record: { ...record, headers }, level: levelFor(remainingMs) };
}

/** The queue's retention counts from the new timestamp. */
function nextHop(job: Record, nowMs: number): Hop {
  const dueMs = dueTimeOf(job);
  const headers = job.headers.filter(([name]) => textOf(name) !== DUE_HEADER);
  const record = { key: job.key, value: job.value, headers, timestamp: nowMs };
  return dueMs <= nowMs ? { record } : delayed(record, { dueMs });
}

/** Fetched jobs of one level. */
export class Page {
  private seenMs = Infinity;

  constructor(private readonly level: number, private jobs: Record[], readonly endOffset: number) {}

  /** All jobs before this offset have been forwarded. */
  get offset(): number {
    return this.jobs[0]?.offset ?? this.endOffset;
  }

  get releaseMs(): number {
    return this.jobs.length === 0 ? 0 : this.releaseTimeOf(this.jobs[0]);
  }

  private releaseTimeOf(job: Record): number {
    const dueMs = dueTimeOf(job);
    // A timestamp is in the future if the broker's clock was set back.
    const enteredMs = Math.min(job.timestamp, this.seenMs);
    // A producer with a fast clock can choose level 0 too early. That job must not block the level.
    if (this.level === 0) return levelFor(dueMs - enteredMs) === 0 ? dueMs : enteredMs;
    return Math.min(dueMs, enteredMs + holdMs(this.level));
  }

  /** Sends the jobs whose wait is over. It keeps only those that fail, so a retry repeats no other job. */
  async forward(nowMs: number, send: (hop: Hop) => Promise<unknown>): Promise<void> {
    this.seenMs = Math.min(this.seenMs, nowMs);
    const waiting = this.jobs.findIndex((job) => this.releaseTimeOf(job) > nowMs);
    if (waiting === 0) return;
    const released = waiting < 0 ? this.jobs : this.jobs.slice(0, waiting);
    const results = await Promise.allSettled(released.map((job) => send(nextHop(job, nowMs))));
    this.jobs = this.jobs.filter((_, i) => results[i]?.status !== "fulfilled");
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }
}
