/**
 * The SASL state machine of one connection, without I/O: request order, authentication,
 * re-authentication and session expiry (KIP-43, KIP-152, KIP-368). A session exists only after a
 * mechanism has authenticated the client.
 */
import type { Clock } from "../lib/async/clock.ts";
import { type Principal, principalText } from "./principal.ts";
import {
  type AuthenticatedIdentity,
  IllegalSaslStateError,
  type RevocationCheck,
  SaslAuthenticationError,
  type SaslExchange,
} from "./sasl/exchange.ts";

/** The minimum interval between two re-authentications. */
const REAUTH_INTERVAL_MS_MIN = 1_000;

export interface SaslMechanism {
  createExchange(): SaslExchange;
  /** The maximum session lifetime, or 0 for no limit. */
  readonly sessionMsMax: number;
  /** Security weaknesses in the configuration, which must be logged. */
  readonly warnings?: readonly string[];
  /** Reads the local files that the mechanism depends on. Rejects with `ConfigError`. */
  readonly prepare?: () => Promise<void>;
  /** The cached signing keys of OAUTHBEARER. */
  readonly jwks?: { readonly failure: string | null; refresh(): void };
}

export interface Session {
  readonly mechanism: string;
  readonly principal: Principal;
  /** The expiry on the monotonic clock, or null if the session does not expire. */
  readonly endsMs: number | null;
  /** Reports whether the credential has been revoked since authentication. */
  readonly revocation?: RevocationCheck;
}

export type HandshakeResult = "started" | "unknown mechanism" | "not allowed";

export interface TokenReply {
  readonly bytes: Uint8Array;
  /** The session lifetime. It is 0 if there is no limit or the exchange is incomplete. */
  readonly sessionMs: number;
}

type Phase =
  /** No request has been received. */
  | "new"
  /** The client has received an ApiVersions response. */
  | "versions sent"
  /** The client has chosen a mechanism, and SASL tokens follow. */
  | "exchange"
  | "session"
  /** Every further request is rejected. */
  | "failed";

export class SaslServerAuthenticator {
  private phase: Phase = "new";
  private mechanism = "";
  private exchange: SaslExchange | null = null;
  /** The most recent session. It is suspended during re-authentication. */
  private lastSession: Session | null = null;
  private reauthenticatedMs = -Infinity;

  constructor(
    private readonly mechanisms: ReadonlyMap<string, SaslMechanism>,
    private readonly clock: Clock,
  ) {}

  /** Null until the client has authenticated, and during re-authentication. */
  get session(): Session | null {
    return this.phase === "session" ? this.lastSession : null;
  }

  /** The mechanism of the last handshake, or empty before the first. */
  get chosenMechanism(): string {
    return this.mechanism;
  }

  /** The error message for the client. It does not reveal whether the user exists. */
  get failureMessage(): string {
    const stage = this.lastSession === null ? "authentication" : "re-authentication";
    return `Authentication failed during ${stage} due to invalid credentials with SASL mechanism ` +
      this.mechanism;
  }

  get isExchanging(): boolean {
    return this.phase === "exchange";
  }

  /** Whether the session has expired, after which no request is served. */
  get isExpired(): boolean {
    const endsMs = this.lastSession?.endsMs ?? null;
    return endsMs !== null && this.clock.monotonic() > endsMs;
  }

  /**
   * Handles ApiVersions before authentication. `isSupported` is false if its version was rejected.
   * Throws `IllegalSaslStateError`.
   */
  onApiVersions(isSupported: boolean): void {
    if (this.phase !== "new") this.rejectUnexpected("ApiVersions");
    if (isSupported) this.phase = "versions sent";
  }

  /** Handles SaslHandshake. Throws `IllegalSaslStateError`. */
  handshake(mechanism: string): HandshakeResult {
    const isReauthentication = this.phase === "session";
    if (isReauthentication) {
      const nowMs = this.clock.monotonic();
      if (
        this.lastSession!.endsMs === null || nowMs - this.reauthenticatedMs < REAUTH_INTERVAL_MS_MIN
      ) {
        return "not allowed";
      }
      this.reauthenticatedMs = nowMs;
    } else if (this.phase !== "new" && this.phase !== "versions sent") {
      this.rejectUnexpected("SaslHandshake");
    }
    const chosen = this.mechanisms.get(mechanism);
    if (chosen === undefined) {
      if (isReauthentication) this.rejectUnexpected(`SaslHandshake for ${mechanism}`);
      this.phase = "failed";
      return "unknown mechanism";
    }
    this.phase = "exchange";
    this.exchange = isReauthentication && mechanism !== this.lastSession!.mechanism
      ? null
      : chosen.createExchange();
    this.mechanism = mechanism;
    return "started";
  }

  /**
   * Call this for any request after a handshake. Throws `IllegalSaslStateError` if a
   * re-authentication changed the mechanism.
   */
  requireExchange(): SaslExchange {
    if (this.exchange !== null) return this.exchange;
    this.phase = "failed";
    throw new IllegalSaslStateError(
      `SASL mechanism '${this.mechanism}' requested by client is not supported for ` +
        `re-authentication of mechanism '${this.lastSession!.mechanism}'`,
    );
  }

  /**
   * Handles one SASL token. Throws `SaslAuthenticationError` if authentication fails, and
   * `IllegalSaslStateError` if no exchange is in progress.
   */
  async token(message: Uint8Array): Promise<TokenReply> {
    if (this.phase !== "exchange") this.rejectUnexpected("SaslAuthenticate");
    const exchange = this.requireExchange();
    const { mechanism } = this;
    // Reject other requests until the mechanism responds, and permanently if it throws.
    this.phase = "failed";
    const { bytes, identity } = await exchange.next(message);
    if (identity === null) {
      this.phase = "exchange";
      return { bytes, sessionMs: 0 };
    }
    this.requireSamePrincipal(identity.principal);
    const sessionMs = this.sessionMs(identity);
    this.lastSession = {
      mechanism,
      principal: identity.principal,
      endsMs: sessionMs === null ? null : this.clock.monotonic() + sessionMs,
      revocation: identity.revocation,
    };
    this.phase = "session";
    this.exchange = null;
    return { bytes, sessionMs: sessionMs ?? 0 };
  }

  /** Returns the session lifetime, or null if it is unlimited. */
  private sessionMs({ expiresMs }: AuthenticatedIdentity): number | null {
    const { sessionMsMax } = this.mechanisms.get(this.mechanism)!;
    const limits = [
      ...expiresMs === null ? [] : [expiresMs - this.clock.now()],
      ...sessionMsMax > 0 ? [sessionMsMax] : [],
    ];
    return limits.length === 0 ? null : Math.max(0, Math.min(...limits));
  }

  private requireSamePrincipal(principal: Principal): void {
    const before = this.lastSession?.principal;
    if (before === undefined || principalText(before) === principalText(principal)) return;
    const text = ({ type, name }: Principal) => `${type}.${name}`;
    const message = "Cannot change principals during re-authentication from " +
      `${text(before)}: ${text(principal)}`;
    throw new SaslAuthenticationError(message, message);
  }

  private rejectUnexpected(request: string): never {
    this.phase = "failed";
    throw new IllegalSaslStateError(
      `Unexpected Kafka request of type ${request} during SASL authentication`,
    );
  }
}
