/** One search: goes on in pieces until it has found enough or has searched enough, and then waits to be told. */
import type { ClusterClient } from "../../../client/cluster.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import type { Unreadable } from "../api/records.ts";
import type { Search } from "../api/searches.ts";
import type { Found } from "./piece.ts";
import type { TopicScan } from "./topic_scan.ts";

/** After so many bytes it waits to be told to go on. */
export const SEARCH_BYTES_MAX = 1024 * 1024 * 1024;

/** What is kept of the text of matches, in characters; earlier ones have been told. */
const KEPT_CHARACTERS_MAX = 16 * 1024 * 1024;

/** Of one answer. */
const ANSWER_MATCHES_MAX = 500;
const ANSWER_CHARACTERS_MAX = 4 * 1024 * 1024;

const UNREADABLE_MAX = 100;

/** Nobody wants a search any more that he does not ask for, in milliseconds. */
const UNWATCHED_MS = 30_000;

export interface SearchJobOptions {
  readonly id: string;
  readonly topic: string;
  readonly scan: TopicScan;
  readonly client: ClusterClient;
  readonly clock: Clock;
  readonly matchesMax: number;
  /** How an error is told. */
  readonly describe: (error: unknown) => string;
}

export class SearchJob {
  private state: Search["state"] = "waiting";
  private pausedBy: Search["pausedBy"] = null;
  private error: string | null = null;
  private readonly kept: Found[] = [];
  private keptCharacters = 0;
  /** Matches that are not kept any more. */
  private dropped = 0;
  private searchedBytes = 0;
  private searchedRecords = 0;
  private readonly unreadable: Unreadable[] = [];
  private watchedMs: number;
  private stopped = false;

  constructor(private readonly options: SearchJobOptions) {
    this.watchedMs = options.clock.monotonic();
  }

  get id(): string {
    return this.options.id;
  }

  get topic(): string {
    return this.options.topic;
  }

  get isAtRest(): boolean {
    return this.state !== "running" && this.state !== "waiting";
  }

  /** How long nobody has asked for it, in milliseconds. */
  get unwatchedMs(): number {
    return this.options.clock.monotonic() - this.watchedMs;
  }

  private get found(): number {
    return this.dropped + this.kept.length;
  }

  /** It is to go on as soon as there is a place for it. */
  wait(): void {
    this.state = "waiting";
    this.pausedBy = null;
    this.watchedMs = this.options.clock.monotonic();
  }

  /** Goes on until it pauses, is stopped, or is done. */
  async run(): Promise<void> {
    const { scan, matchesMax } = this.options;
    const [bytesMax, foundMax] = [this.searchedBytes + SEARCH_BYTES_MAX, this.found + matchesMax];
    this.state = "running";
    try {
      while (!this.stopped && !scan.isDone) {
        this.pausedBy = this.reasonToPause(bytesMax, foundMax);
        if (this.pausedBy !== null) {
          this.state = "paused";
          return;
        }
        const step = await scan.step(foundMax - this.found);
        this.searchedBytes += step.bytes;
        this.searchedRecords += step.records;
        const room = UNREADABLE_MAX - this.unreadable.length;
        this.unreadable.push(...step.unreadable.slice(0, room));
        for (const each of step.found) this.keep(each);
      }
      this.state = "done";
    } catch (error) {
      this.state = "failed";
      this.error = this.options.describe(error);
    }
  }

  private reasonToPause(bytesMax: number, foundMax: number): Search["pausedBy"] {
    if (this.found >= foundMax) return "matches";
    if (this.searchedBytes >= bytesMax) return "bytes";
    return this.unwatchedMs > UNWATCHED_MS ? "nobody" : null;
  }

  private keep(found: Found): void {
    this.kept.push(found);
    this.keptCharacters += found.text.length;
    while (this.keptCharacters > KEPT_CHARACTERS_MAX) {
      this.keptCharacters -= this.kept.shift()!.text.length;
      this.dropped++;
    }
  }

  /** How it stands, with what was found after the first `after`, as JSON. */
  answer(after: number): string {
    const { id, topic, scan } = this.options;
    this.watchedMs = this.options.clock.monotonic();
    const items: string[] = [];
    const start = Math.max(0, after - this.dropped);
    let characters = 0;
    for (let i = start; i < this.kept.length && items.length < ANSWER_MATCHES_MAX; i++) {
      characters += this.kept[i].text.length;
      if (items.length > 0 && characters > ANSWER_CHARACTERS_MAX) break;
      items.push(this.kept[i].text);
    }
    const state: Omit<Search, "items"> = {
      id,
      topic,
      state: this.state,
      pausedBy: this.pausedBy,
      error: this.error,
      searchedBytes: this.searchedBytes,
      totalBytes: this.searchedBytes + scan.bytesLeft,
      searchedRecords: this.searchedRecords,
      reachedTime: scan.reachedTime,
      found: this.found,
      next: this.dropped + Math.min(start, this.kept.length) + items.length,
      unreadable: this.unreadable,
    };
    return `${JSON.stringify(state).slice(0, -1)},"items":[${items.join(",")}]}`;
  }

  stop(): void {
    this.stopped = true;
    this.options.client.close();
  }
}
