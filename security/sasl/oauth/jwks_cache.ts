/**
 * Caches the keys of one JWKS. Authentications, revocation checks and the node's poll trigger reloads,
 * one at a time and at a minimum interval, so unauthenticated clients cannot flood the provider.
 */
import { backoffMs } from "../../../lib/async/backoff.ts";
import { awaitWithTimeout, type Clock } from "../../../lib/async/clock.ts";
import type { JwtHeader, VerificationKey } from "../../../lib/crypto/jwt.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { IllegalSaslStateError } from "../exchange.ts";

/** Revocation checks run for every open session, so they never reload more often than this. */
const REVOCATION_REFRESH_MS_MIN = 400;

/** How long a refresh may delay an authentication that can do without it. Raft requests time out after 2 s. */
export const REFRESH_WAIT_MS_MAX = 500;

/** All times are in milliseconds. */
export interface RefreshPolicy {
  /** The age at which the keys are reloaded. */
  readonly refreshMs: number;
  /** The age from which the keys are no longer used if reloading fails. */
  readonly expiryMs: number;
  /** The minimum time between a load and the next one for an unknown key, or after a failure. */
  readonly minPauseMs: number;
  /** The backoff after a failure. It doubles with each further failure, up to `backoffMaxMs`. */
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
}

export interface JwksLoader {
  /** Identifies the JWKS in log messages, without secrets. */
  readonly location: string;
  load(): Promise<readonly VerificationKey[]>;
}

/** It closes the connection, because clients retry after a disconnect but exit after a rejection. */
export class JwksUnavailableError extends IllegalSaslStateError {
  override name = "JwksUnavailableError";
}

export class JwksCache {
  private keys: readonly VerificationKey[] = [];
  private fingerprints: ReadonlySet<string> = new Set();
  private loadedMs = -Infinity;
  private attemptedMs = -Infinity;
  /** Why the last load failed, or null if it succeeded. */
  failure: string | null = null;
  private failures = 0;
  private loading: Promise<void> | null = null;
  /** All authentications share one wait, so a provider that hangs does not delay each of them. */
  private briefWait: Promise<unknown> | null = null;

  constructor(
    private readonly loader: JwksLoader,
    private readonly policy: RefreshPolicy,
    private readonly clock: Clock,
    private readonly logger: LogOutput,
  ) {}

  /** The keys that may have signed a token. Rejects if the JWKS is unavailable. */
  async keysFor(header: JwtHeader): Promise<VerificationKey[]> {
    const { refreshMs, expiryMs, minPauseMs } = this.policy;
    const matching = () => this.keys.filter((key) => key.matches(header));
    if (matching().length === 0 && this.isDue(minPauseMs)) await this.reload();
    else if (this.isDue(refreshMs)) {
      const loading = this.reload();
      if (this.ageMs >= expiryMs) await loading;
      else await (this.briefWait ??= awaitWithTimeout(this.clock, REFRESH_WAIT_MS_MAX, loading));
    }
    // An unknown key may be a new one that the failed load would have returned.
    if (this.failure !== null && (this.ageMs >= expiryMs || matching().length === 0)) {
      throw new JwksUnavailableError(`the JWKS is unavailable: ${this.failure}`);
    }
    return matching();
  }

  /**
   * Whether the last successfully loaded JWKS contains a key. Starts a background reload if one is
   * due.
   */
  contains(key: VerificationKey): boolean {
    const idleMs = this.clock.monotonic() - this.attemptedMs;
    if (idleMs >= REVOCATION_REFRESH_MS_MIN) this.refresh();
    return this.fingerprints.has(key.fingerprint);
  }

  /** Starts a background reload if the keys are old or the last load failed. */
  refresh(): void {
    if (this.isDue(this.failure === null ? this.policy.refreshMs : 0)) void this.reload();
  }

  /** Loads the keys, or joins the load in progress. Logs a failure, and never rejects. */
  reload(): Promise<void> {
    return this.loading ??= this.load().finally(() => this.loading = this.briefWait = null);
  }

  private get ageMs(): number {
    return this.clock.monotonic() - this.loadedMs;
  }

  private isDue(maxAgeMs: number): boolean {
    if (this.ageMs < maxAgeMs) return false;
    if (this.failure === null) return true;
    const delayMs = backoffMs(this.failures - 1, this.policy.backoffMs, this.policy.backoffMaxMs);
    return this.clock.monotonic() - this.attemptedMs >= Math.max(this.policy.minPauseMs, delayMs);
  }

  private async load(): Promise<void> {
    const { loader, logger } = this;
    const jwks = loader.location;
    try {
      const keys = await loader.load();
      const isChanged = keys.length !== this.keys.length ||
        keys.some(({ fingerprint }) => !this.fingerprints.has(fingerprint));
      if (isChanged || this.failure !== null) {
        logger.info("loaded the JWKS", { jwks, keys: keys.length });
      }
      this.keys = keys;
      this.fingerprints = new Set(keys.map(({ fingerprint }) => fingerprint));
      this.loadedMs = this.clock.monotonic();
      this.failure = null;
      this.failures = 0;
    } catch (error) {
      const reason = (error as Error).message;
      if (reason !== this.failure) logger.warn("failed to load the JWKS", { jwks, reason });
      this.failure = reason;
      this.failures++;
    }
    this.attemptedMs = this.clock.monotonic();
  }
}
