/** Manages a node's searches. Two run concurrently, and the rest are queued. */
import type { Caller, ServiceHost } from "../../host.ts";
import { every, type Timer } from "../../../lib/async/clock.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { MATCHES_LIMIT, type SearchRequest } from "../api/searches.ts";
import { problemOrInternalError } from "../http/console_error.ts";
import { openScan } from "./open_scan.ts";
import { SearchWorker } from "./search_worker.ts";
import { SearchJob } from "./search_job.ts";

const RUNNING_MAX = 2;
/** The maximum number of searches that are retained with their matches. */
const SEARCHES_MAX = 16;
/** How long an inactive search is retained after it was last polled. */
const RETENTION_MS = 10 * 60 * 1000;
const SWEEP_MS = 30_000;

interface SearchEntry {
  readonly job: SearchJob;
  readonly caller: Caller;
  readonly request: SearchRequest;
  /** Stops watching the caller's credential. */
  readonly unwatch: () => void;
}

export class Searches {
  readonly worker: SearchWorker;
  private readonly searches = new Map<string, SearchEntry>();
  private readonly waiting: SearchJob[] = [];
  private running = 0;
  private sweep: Timer | null = null;

  constructor(private readonly serviceHost: ServiceHost) {
    this.worker = new SearchWorker(serviceHost.clock);
  }

  /** Starts a search. Throws `KafkaError` and `ConditionError`. */
  async start(caller: Caller, topic: string, request: SearchRequest): Promise<SearchJob> {
    this.evictIfFull();
    const { serviceHost, worker } = this;
    const { limit: matchesMax = MATCHES_LIMIT, ...planned } = request;
    const options = { serviceHost, caller, worker, order: "newest" } as const;
    const { scan, client } = await openScan(topic, planned, options);
    const { clock } = serviceHost;
    const id = crypto.randomUUID();
    const describe = (error: unknown) =>
      problemOrInternalError(error, serviceHost.logger, "search").message;
    const job = new SearchJob({ id, topic, scan, client, clock, matchesMax, describe });
    const unwatch = serviceHost.watchAccess(caller, null, () => this.remove(job));
    this.searches.set(id, { job, caller, request, unwatch });
    this.sweep ??= every(clock, SWEEP_MS, () => this.removeExpired());
    this.enqueue(job);
    return job;
  }

  /**
   * Returns one of the caller's searches and its request. Throws RESOURCE_NOT_FOUND, or an
   * authorization error if READ was revoked.
   */
  async find(id: string, caller: Caller): Promise<SearchEntry> {
    const found = this.searches.get(id);
    if (found !== undefined && isSameCaller(found.caller, caller)) {
      await this.serviceHost.requireAccess(caller, found.job.topic);
      // The search may have been removed in the meantime.
      if (this.searches.has(id)) return found;
    }
    const message = "The search does not exist or has expired. Start a new search.";
    throw new KafkaError("RESOURCE_NOT_FOUND", message);
  }

  /** Resumes a paused search. */
  resume(job: SearchJob): void {
    if (job.isInactive) this.enqueue(job);
  }

  remove({ id }: SearchJob): void {
    const entry = this.searches.get(id);
    entry?.unwatch();
    entry?.job.stop();
    this.searches.delete(id);
    if (this.searches.size > 0) return;
    this.sweep?.cancel();
    this.sweep = null;
  }

  private enqueue(job: SearchJob): void {
    job.wait();
    this.waiting.push(job);
    this.runNext();
  }

  private runNext(): void {
    if (this.running >= RUNNING_MAX) return;
    const next = this.waiting.shift();
    if (next === undefined) return;
    this.running++;
    next.run().finally(() => {
      this.running--;
      this.runNext();
    });
  }

  /**
   * Evicts an inactive search if the limit is reached. Throws THROTTLING_QUOTA_EXCEEDED if all are
   * active.
   */
  private evictIfFull(): void {
    if (this.searches.size < SEARCHES_MAX) return;
    const [oldest] = [...this.searches.values()]
      .filter(({ job }) => job.isInactive)
      .sort((a, b) => b.job.unpolledMs - a.job.unpolledMs);
    if (oldest === undefined) {
      throw new KafkaError(
        "THROTTLING_QUOTA_EXCEEDED",
        `Too many concurrent searches (limit: ${SEARCHES_MAX})`,
      );
    }
    this.remove(oldest.job);
  }

  private removeExpired(): void {
    for (const { job } of [...this.searches.values()]) {
      if (job.isInactive && job.unpolledMs > RETENTION_MS) this.remove(job);
    }
  }

  close(): void {
    for (const { job } of [...this.searches.values()]) this.remove(job);
    this.worker.close();
  }
}

const searchesByHost = new WeakMap<ServiceHost, Searches>();

export function getSearches(serviceHost: ServiceHost): Searches {
  let searches = searchesByHost.get(serviceHost);
  if (searches === undefined) searchesByHost.set(serviceHost, searches = new Searches(serviceHost));
  return searches;
}

/** Called when the console shuts down. */
export function closeSearches(serviceHost: ServiceHost): void {
  searchesByHost.get(serviceHost)?.close();
  searchesByHost.delete(serviceHost);
}

function isSameCaller(a: Caller, b: Caller): boolean {
  return a.role === b.role && a.principal.type === b.principal.type &&
    a.principal.name === b.principal.name;
}
