/** Caches temporary credentials, and renews them before they expire. */
import type { Clock } from "../../async/clock.ts";

export interface CredentialSource<Credentials> {
  /** False for environment variables, which cannot change while the process runs. */
  readonly isRenewable: boolean;
  get(): Promise<Credentials>;
  /** Reports that the server rejected these credentials. */
  invalidate(rejected: Credentials): void;
}

export const RENEW_BEFORE_EXPIRY_MS = 5 * 60_000;
/** The minimum interval between two loads while credentials are cached. */
export const RELOAD_INTERVAL_MS = 10_000;

export class RenewedCredentials<Credentials extends { readonly expiration?: Date }>
  implements CredentialSource<Credentials> {
  readonly isRenewable = true;
  private cached: Credentials | null = null;
  private isRejected = false;
  private loading: Promise<Credentials> | null = null;
  private nextLoadMs = -Infinity;

  /** @param load Must time out, and reject with `StoreError`. `isFirst` holds until it has succeeded. */
  constructor(
    private readonly load: (isFirst: boolean) => Promise<Credentials>,
    private readonly clock: Clock,
  ) {}

  async get(): Promise<Credentials> {
    const { cached, clock } = this;
    const remainingMs = (cached?.expiration?.getTime() ?? Infinity) - clock.now();
    if (cached === null || remainingMs <= 0) return await this.reload();
    const mayReload = clock.monotonic() >= this.nextLoadMs;
    if (this.isRejected && (mayReload || this.loading !== null)) return await this.reload();
    // A failed early renewal is repeated, and its error is thrown once the credentials expire.
    if (mayReload && remainingMs < RENEW_BEFORE_EXPIRY_MS) this.reload().catch(() => {});
    return cached;
  }

  invalidate(rejected: Credentials): void {
    if (rejected === this.cached) this.isRejected = true;
  }

  private reload(): Promise<Credentials> {
    return this.loading ??= this.loadOnce().finally(() => this.loading = null);
  }

  private async loadOnce(): Promise<Credentials> {
    this.nextLoadMs = this.clock.monotonic() + RELOAD_INTERVAL_MS;
    this.cached = await this.load(this.cached === null);
    this.isRejected = false;
    return this.cached;
  }
}
