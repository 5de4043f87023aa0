/** One node's observations of another: its addresses, its errors, and how long it delays the high watermark. */
import type { Clock } from "../lib/async/clock.ts";
import { hostPort } from "../lib/net/ip_address.ts";
import type { PeerProblem } from "../protocol/node_report.ts";
import type { HostCache } from "./host_cache.ts";

/** Shorter faults, such as a restart or an election, are not reported. */
export const LASTING_MS = 10_000;

/** A healthy follower needs up to three round trips to acknowledge a write. A slow one needs this much longer. */
const SLOW_MS = 500;
const ROUND_TRIPS_MAX = 3;

/** Fewer slow samples are only pauses. */
const SLOW_SAMPLES_MIN = 4;

export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

/** The state of the connections to one of a peer's listeners. */
export class ListenerHealth {
  /** The failed connection attempts since the last successful one. */
  failedConnects = 0;
  successfulConnects = 0;
  lastResponseMs = -Infinity;
  /** The shortest response time. */
  roundTripMs = Infinity;
  failure: { readonly error: string; readonly sinceMs: number } | null = null;

  constructor(readonly address: PeerAddress, private readonly clock: Clock) {}

  onConnected(): void {
    this.successfulConnects++;
    this.failedConnects = 0;
  }

  onConnectFailed(error: Error): void {
    this.failedConnects++;
    this.onFailure(error);
  }

  onFailure({ message }: Error): void {
    this.failure = { error: message, sinceMs: this.failure?.sinceMs ?? this.clock.monotonic() };
  }

  onResponse(elapsedMs: number): void {
    this.lastResponseMs = this.clock.monotonic();
    this.roundTripMs = Math.min(this.roundTripMs, elapsedMs);
    // A stateful firewall or an expired certificate spares the established connections.
    if (this.failedConnects === 0) this.failure = null;
  }
}

/** The role in which another node is contacted. */
export type PeerKind = "brokers" | "controllers";

/** Slow samples that are less than `LASTING_MS` apart. */
interface SlowPeriod {
  readonly sinceMs: number;
  lastMs: number;
  samples: number;
  longestMs: number;
}

export class PeerHealth {
  readonly listeners = new Map<PeerKind, ListenerHealth>();
  private slow: SlowPeriod | null = null;

  constructor(
    private readonly id: number,
    private readonly hosts: Pick<HostCache, "failureOf">,
    private readonly clock: Clock,
  ) {}

  /** The state starts over if the listener has a new address. */
  listener(kind: PeerKind, { host, port }: PeerAddress): ListenerHealth {
    const known = this.listeners.get(kind);
    if (known?.address.host === host && known.address.port === port) return known;
    const added = new ListenerHealth({ host, port }, this.clock);
    this.listeners.set(kind, added);
    return added;
  }

  /** Takes a periodic sample of the longest time for which the peer has held back a high watermark. */
  onDelay(delayMs: number): void {
    const nowMs = this.clock.monotonic();
    if (this.slow !== null && nowMs - this.slow.lastMs >= LASTING_MS) this.slow = null;
    const roundTripMs = Math.min(this.listeners.get("brokers")?.roundTripMs ?? 0, SLOW_MS);
    if (delayMs < SLOW_MS + ROUND_TRIPS_MAX * roundTripMs) return;
    const slow = this.slow ??= { sinceMs: nowMs - delayMs, lastMs: 0, samples: 0, longestMs: 0 };
    slow.lastMs = nowMs;
    slow.samples++;
    slow.longestMs = Math.max(slow.longestMs, Math.round(delayMs));
  }

  /** The faults that have lasted. An unreachable peer has no others, because they may be mere symptoms. */
  problems(): PeerProblem[] {
    const found = new Map<string, PeerProblem>();
    const add = (kind: PeerProblem["kind"], address: string | null, error: string, ms: number) => {
      const durationMs = Math.round(this.clock.monotonic() - ms);
      if (durationMs < LASTING_MS) return;
      found.set(`${kind} ${address}`, { peer: this.id, kind, address, error, durationMs });
    };
    for (const { address: { host, port }, failure } of this.listeners.values()) {
      if (failure === null) continue;
      const lookupError = this.hosts.failureOf(host)?.error ?? "";
      const error = failure.error + (failure.error.includes(lookupError) ? "" : `; ${lookupError}`);
      add("unreachable", hostPort(host, port), error, failure.sinceMs);
    }
    if (found.size > 0) return [...found.values()];
    for (const { address: { host }, failure } of this.listeners.values()) {
      const lookups = failure === null ? this.hosts.failureOf(host) : null;
      if (lookups !== null && lookups.count > 1) add("dns", host, lookups.error, lookups.sinceMs);
    }
    const { slow } = this;
    if (slow && slow.samples >= SLOW_SAMPLES_MIN && slow.lastMs - slow.sinceMs >= LASTING_MS) {
      add("slow", null, `it delays writes by up to ${slow.longestMs} ms`, slow.sinceMs);
    }
    return [...found.values()];
  }
}
