/**
 * Abandons requests to a broker that the cluster has fenced or bypassed. A hung process keeps its connections
 * open, so they would otherwise wait for the request timeout. Only an overdue request causes traffic.
 */
import type { Clock } from "../lib/async/clock.ts";
import { ConnectionError } from "../peers/connection.ts";

/** How late a response must be before other brokers are consulted. No broker is bypassed sooner. */
export const STALL_MS = 1_500;

/** The interval between further checks while the request is still pending. */
export const RECHECK_MS = 500;

export interface StallWatchOptions {
  readonly clock: Clock;
  /** Fetches the addresses of the live brokers from any broker but the given one. */
  readonly liveBrokers: (except: string) => Promise<readonly string[]>;
  readonly disconnect: (address: string) => void;
}

export class StallWatch {
  /** By broker address, the functions that reject its pending requests. */
  private readonly pending = new Map<string, Set<(error: Error) => void>>();
  /** The brokers for which a check is in progress. */
  private readonly checking = new Set<string>();

  constructor(private readonly options: StallWatchOptions) {}

  /**
   * Settles like `request`, or rejects with `ConnectionError` once the broker is not live.
   * `waitMs` is how long the request allows the broker to delay the response.
   */
  async watch<T>(address: string, waitMs: number, request: Promise<T>): Promise<T> {
    const { clock } = this.options;
    const { promise: abandoned, reject } = Promise.withResolvers<never>();
    const requests = this.pending.get(address) ?? new Set();
    this.pending.set(address, requests.add(reject));
    const onOverdue = () => {
      timer = clock.schedule(RECHECK_MS, onOverdue);
      void this.check(address);
    };
    let timer = clock.schedule(waitMs + STALL_MS, onOverdue);
    try {
      return await Promise.race([request, abandoned]);
    } finally {
      timer.cancel();
      requests.delete(reject);
      if (requests.size === 0) this.pending.delete(address);
    }
  }

  /** Checks every broker that has a pending request, overdue or not. */
  checkAll(): void {
    for (const address of this.pending.keys()) void this.check(address);
  }

  private async check(address: string): Promise<void> {
    if (this.checking.has(address)) return;
    this.checking.add(address);
    // If no other broker responds, nothing is known, and the request keeps its own timeout.
    const live = await this.options.liveBrokers(address).catch((): readonly string[] => []);
    this.checking.delete(address);
    if (live.length === 0 || live.includes(address)) return;
    const error = new ConnectionError(
      `the broker at ${address} does not respond, and was fenced or bypassed`,
    );
    for (const reject of this.pending.get(address) ?? []) reject(error);
    this.options.disconnect(address);
  }
}
