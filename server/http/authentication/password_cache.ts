/** Recent successful password checks, so that a client's further requests need neither a hash nor a queue. */
import { createHmac, timingSafeEqual } from "node:crypto";
import type { Clock } from "../../../lib/async/clock.ts";
import type { Random } from "../../../lib/random.ts";
import type { AuthenticatedIdentity } from "../../../security/sasl/exchange.ts";

const ENTRIES_MAX = 10_000;

/**
 * A lookup reveals immediately whether a password is correct, so mismatches are limited by a token bucket for
 * each entry. While it is empty, the correct password has to queue like any other.
 */
const MISMATCH_BURST = 500;
const MISMATCH_REFILL_MS = 100;

const KEY_BYTES = 32;

interface Entry {
  readonly digest: Uint8Array;
  readonly identity: AuthenticatedIdentity;
  /** When the bucket is full again, on the monotonic clock. */
  refilledMs: number;
}

/** An entry applies only to the address that authenticated, so other addresses cannot guess against it. */
const keyOf = (host: string, user: string) => `${host} ${user}`;

export class PasswordCache {
  private readonly entries = new Map<string, Entry>();
  /** Makes the digests useless outside this process. */
  private readonly key: Uint8Array;

  constructor(private readonly clock: Clock, random: Random) {
    this.key = random.bytes(KEY_BYTES);
  }

  private digest(password: string): Uint8Array {
    return createHmac("sha256", this.key).update(password).digest();
  }

  /** Null if the password has to be checked. */
  find(host: string, user: string, password: string): AuthenticatedIdentity | null {
    const entry = this.entries.get(keyOf(host, user));
    if (entry === undefined || entry.identity.revocation?.()) return null;
    const nowMs = this.clock.monotonic();
    if (entry.refilledMs - nowMs > (MISMATCH_BURST - 1) * MISMATCH_REFILL_MS) return null;
    if (timingSafeEqual(this.digest(password), entry.digest)) return entry.identity;
    entry.refilledMs = Math.max(entry.refilledMs, nowMs) + MISMATCH_REFILL_MS;
    return null;
  }

  add(host: string, user: string, password: string, identity: AuthenticatedIdentity): void {
    const { entries } = this;
    const key = keyOf(host, user);
    const refilledMs = entries.get(key)?.refilledMs ?? -Infinity;
    entries.delete(key);
    if (entries.size >= ENTRIES_MAX) entries.delete(entries.keys().next().value!);
    entries.set(key, { digest: this.digest(password), identity, refilledMs });
  }
}
