/** Polls the credentials of open streams and connections, so that idle ones end too (ADR 18). */
import { type Clock, every, type Timer } from "../lib/async/clock.ts";
import type { RevocationCheck } from "./sasl/exchange.ts";

export const REVOCATION_POLL_MS = 200;

/**
 * How long a response in flight may take after a revocation is detected, in milliseconds. Together with
 * `REVOCATION_POLL_MS` it must stay below one second.
 */
export const REVOCATION_GRACE_MS = 500;

/** Checks expiry as well. After it has returned a reason, it always returns that reason. */
export function validityCheck(
  revocation: RevocationCheck | undefined,
  expiresMs: number | null,
  clock: Clock,
): RevocationCheck {
  let reason: string | null = null;
  const expiry = () =>
    expiresMs !== null && clock.now() >= expiresMs ? "the credential has expired" : null;
  return () => reason ??= revocation?.() ?? expiry();
}

export class Revocations {
  /** At most one for each open request, stream or connection. Each returns true when it is finished. */
  private readonly watches = new Set<() => boolean>();
  private timer: Timer | null = null;

  constructor(private readonly clock: Clock) {}

  /** Calls `onRevoked` once, with the first result of `check` that is not null. Returns a function that cancels. */
  watch<Reason>(check: () => Reason | null, onRevoked: (reason: Reason) => void): () => void {
    const watch = () => {
      const reason = check();
      if (reason !== null) onRevoked(reason);
      return reason !== null;
    };
    this.watches.add(watch);
    this.timer ??= every(this.clock, REVOCATION_POLL_MS, () => this.poll());
    return () => this.cancel(watch);
  }

  private poll(): void {
    for (const watch of this.watches) if (watch()) this.cancel(watch);
  }

  private cancel(watch: () => boolean): void {
    this.watches.delete(watch);
    if (this.watches.size === 0) this.close();
  }

  close(): void {
    this.watches.clear();
    this.timer?.cancel();
    this.timer = null;
  }
}
