/** Each listener's current token validator. If it is reconfigured, open sessions must pass the new one. */
import type { Clock } from "../../../lib/async/clock.ts";
import type { AuthenticatedIdentity, RevocationCheck } from "../exchange.ts";
import type { CheckToken } from "../tokens.ts";
import { JwksUnavailableError } from "./jwks_cache.ts";

/** The backoff before a session is checked again if the new validator has no keys yet. */
const RECHECK_BACKOFF_MS = 10_000;

export interface ActiveValidator {
  /** Equal for two validators of a listener if their settings are equal. It may contain secrets. */
  readonly settings: string;
  readonly check: CheckToken;
}

export class ActiveValidators {
  private readonly byListener = new Map<string, ActiveValidator | null>();

  constructor(private readonly clock: Clock) {}

  /** `validator` is null if OAUTHBEARER is disabled. */
  set(listener: string, validator: ActiveValidator | null): void {
    const isUnchanged = this.byListener.get(listener)?.settings === validator?.settings;
    if (!isUnchanged) this.byListener.set(listener, validator);
  }

  /** Checks a token with the listener's current validator, and again whenever that changes. */
  async check(listener: string, token: string): Promise<AuthenticatedIdentity> {
    const validator = this.byListener.get(listener);
    if (!validator) throw new Error("OAUTHBEARER is disabled on this listener");
    const identity = await validator.check(token);
    return { ...identity, revocation: this.revocationCheck(listener, token, validator, identity) };
  }

  private revocationCheck(
    listener: string,
    token: string,
    checkedBy: ActiveValidator,
    { principal, revocation }: AuthenticatedIdentity,
  ): RevocationCheck {
    let reason: string | null = null;
    let retryMs: number | null = null;
    const recheck = async (validator: ActiveValidator) => {
      retryMs = null;
      try {
        const identity = await validator.check(token);
        if (identity.principal.name !== principal.name) {
          throw new Error("its user name has changed");
        }
        if (validator === checkedBy) revocation = identity.revocation;
      } catch (error) {
        // An identity provider outage does not make the token invalid.
        if (error instanceof JwksUnavailableError) {
          retryMs = this.clock.monotonic() + RECHECK_BACKOFF_MS;
        } else reason = `the reconfigured validator rejects the token: ${(error as Error).message}`;
      }
    };
    return () => {
      const current = this.byListener.get(listener);
      if (!current) return "OAUTHBEARER was disabled";
      const isRetryDue = retryMs !== null && this.clock.monotonic() >= retryMs;
      if (current !== checkedBy || isRetryDue) void recheck(checkedBy = current);
      return reason ?? revocation?.() ?? null;
    };
  }
}
