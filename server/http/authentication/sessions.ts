/** Browser sessions. The browser stores a session ID instead of the password, token or API key. */
import { LRUCache } from "lru-cache";
import type { Role } from "../../../config/api_keys.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import type { Random } from "../../../lib/random.ts";
import type { Principal } from "../../../security/principal.ts";
import { validityCheck } from "../../../security/revocations.ts";
import type { RevocationCheck } from "../../../security/sasl/exchange.ts";

/** At this limit, a new session evicts the oldest. */
const SESSIONS_MAX = 1_000;

const SESSION_MS_MAX = 12 * 60 * 60 * 1000;

const ID_BYTES = 24;

const ENDED = "the session has ended";

/** An authenticated identity. */
export interface Identity {
  readonly principal: Principal;
  readonly role: Role;
  /** The name of the API key, if one was presented. */
  readonly apiKey?: string;
  /** Covers the credential and its expiry, and for a session also its end. */
  readonly revocation: RevocationCheck;
}

export interface SessionsOptions {
  readonly clock: Clock;
  readonly random: Random;
}

export class Sessions {
  private readonly sessions = new LRUCache<string, Identity>({ max: SESSIONS_MAX });

  constructor(private readonly options: SessionsOptions) {}

  /** Returns the session ID. */
  start({ revocation: credential, ...identity }: Identity): string {
    const { clock, random } = this.options;
    const id = random.bytes(ID_BYTES).toHex();
    // Setting the clock back must not extend the session.
    const endMs = clock.monotonic() + SESSION_MS_MAX;
    const check = () => this.sessions.has(id) && clock.monotonic() <= endMs ? credential() : ENDED;
    const revocation = validityCheck(check, clock.now() + SESSION_MS_MAX, clock);
    this.sessions.set(id, { ...identity, revocation });
    return id;
  }

  find(id: string): Identity | null {
    const session = this.sessions.peek(id);
    if (session?.revocation() === null) return session;
    this.end(id);
    return null;
  }

  end(id: string): void {
    this.sessions.delete(id);
  }
}
