/**
 * A client's way from nobody to somebody, as messages tell it and without a connection: which may come
 * when, what they lead to, and when a session ends (KIP-43, KIP-152, KIP-368). There is a session only
 * after an exchange whose mechanism says that the client has proved who it is.
 */
import type { Clock } from "../lib/async/clock.ts";
import { type Principal, principalText } from "./principal.ts";
import {
  LoginOrderError,
  LoginRefusedError,
  type Proven,
  type RevocationCheck,
  type SaslExchange,
} from "./sasl/exchange.ts";

/** A client may not begin to log in again before so long after the last time, in milliseconds. */
const REPEAT_MS_MIN = 1_000;

export interface LoginMechanism {
  begin(): SaslExchange;
  /** How long a session lasts at most, in milliseconds; 0 without a limit. */
  readonly sessionMsMax: number;
  /** Weaknesses of the configuration that the operator must be told about. */
  readonly warnings?: readonly string[];
  /** Reads the local files that the mechanism depends on. Rejects with `ConfigError`. */
  readonly prepare?: () => Promise<void>;
}

export interface Session {
  readonly mechanism: string;
  readonly principal: Principal;
  /** On the monotonic clock; null where the session does not end. */
  readonly endsMs: number | null;
  /** Reports whether the credential has been revoked since authentication. */
  readonly revocation?: RevocationCheck;
}

export type HandshakeResult = "begun" | "unknown mechanism" | "not now";

export interface TokenReply {
  readonly bytes: Uint8Array;
  /** How long the session will last, in milliseconds; 0 without a limit, or while there is none. */
  readonly sessionMs: number;
}

type Phase =
  /** Nothing is known of the client. */
  | "new"
  /** It has asked for the versions of the APIs. */
  | "versions told"
  /** It has chosen a mechanism, and its messages follow. */
  | "exchange"
  | "session"
  /** Nothing that follows counts. */
  | "over";

export class Login {
  private phase: Phase = "new";
  private mechanism = "";
  private exchange: SaslExchange | null = null;
  /** The last one that began; while the client logs in anew it is not in force. */
  private last: Session | null = null;
  private repeatedMs = -Infinity;

  constructor(
    private readonly mechanisms: ReadonlyMap<string, LoginMechanism>,
    private readonly clock: Clock,
  ) {}

  /** Null until the client has proved who it is, and while it does so again. */
  get session(): Session | null {
    return this.phase === "session" ? this.last : null;
  }

  /** The mechanism that the client has chosen last; empty while it has not. */
  get chosenMechanism(): string {
    return this.mechanism;
  }

  /** What somebody hears whose proof is not good: not whether there is such a user. */
  get refusalText(): string {
    const what = this.last === null ? "authentication" : "re-authentication";
    return `Authentication failed during ${what} due to invalid credentials with SASL mechanism ` +
      this.mechanism;
  }

  get isExchanging(): boolean {
    return this.phase === "exchange";
  }

  /** Whether the session's time is over, so that no request is served any more. */
  get isExpired(): boolean {
    const endsMs = this.last?.endsMs ?? null;
    return endsMs !== null && this.clock.monotonic() > endsMs;
  }

  /** The client asks for versions before it logs in; `isKnown` if it got them. Throws `LoginOrderError`. */
  versionsAsked(isKnown: boolean): void {
    if (this.phase !== "new") this.misplaced("ApiVersions");
    if (isKnown) this.phase = "versions told";
  }

  /** The client chooses a mechanism. Throws `LoginOrderError`. */
  handshake(mechanism: string): HandshakeResult {
    const isRepeated = this.phase === "session";
    if (isRepeated) {
      const nowMs = this.clock.monotonic();
      if (this.last!.endsMs === null || nowMs - this.repeatedMs < REPEAT_MS_MIN) return "not now";
      this.repeatedMs = nowMs;
    } else if (this.phase !== "new" && this.phase !== "versions told") {
      this.misplaced("SaslHandshake");
    }
    const chosen = this.mechanisms.get(mechanism);
    if (chosen === undefined) {
      if (isRepeated) this.misplaced(`SaslHandshake for ${mechanism}`);
      this.phase = "over";
      return "unknown mechanism";
    }
    this.phase = "exchange";
    this.exchange = isRepeated && mechanism !== this.last!.mechanism ? null : chosen.begin();
    this.mechanism = mechanism;
    return "begun";
  }

  /** Whatever comes after a handshake: throws `LoginOrderError` where it was for another mechanism than before. */
  requireExchange(): SaslExchange {
    if (this.exchange !== null) return this.exchange;
    this.phase = "over";
    throw new LoginOrderError(
      `SASL mechanism '${this.mechanism}' requested by client is not supported for ` +
        `re-authentication of mechanism '${this.last!.mechanism}'`,
    );
  }

  /**
   * Takes in a message of the mechanism, one at a time. Throws `LoginRefusedError` if the login has failed,
   * `LoginOrderError` if there is none under way.
   */
  async token(message: Uint8Array): Promise<TokenReply> {
    if (this.phase !== "exchange") this.misplaced("SaslAuthenticate");
    const exchange = this.requireExchange();
    const { mechanism } = this;
    // Until the mechanism has answered, no other message has a place.
    this.phase = "over";
    const { bytes, proven } = await exchange.next(message);
    if (proven === null) {
      this.phase = "exchange";
      return { bytes, sessionMs: 0 };
    }
    this.requireSamePrincipal(proven.principal);
    const sessionMs = this.sessionMs(proven);
    this.last = {
      mechanism,
      principal: proven.principal,
      endsMs: sessionMs === null ? null : this.clock.monotonic() + sessionMs,
      revocation: proven.revocation,
    };
    this.phase = "session";
    this.exchange = null;
    return { bytes, sessionMs: sessionMs ?? 0 };
  }

  /** Null where the session does not end. */
  private sessionMs({ expiresMs }: Proven): number | null {
    const { sessionMsMax } = this.mechanisms.get(this.mechanism)!;
    const limits = [
      ...expiresMs === null ? [] : [expiresMs - this.clock.now()],
      ...sessionMsMax > 0 ? [sessionMsMax] : [],
    ];
    return limits.length === 0 ? null : Math.max(0, Math.min(...limits));
  }

  private requireSamePrincipal(principal: Principal): void {
    const before = this.last?.principal;
    if (before === undefined || principalText(before) === principalText(principal)) return;
    const text = ({ type, name }: Principal) => `${type}.${name}`;
    const why = "Cannot change principals during re-authentication from " +
      `${text(before)}: ${text(principal)}`;
    throw new LoginRefusedError(why, why);
  }

  private misplaced(request: string): never {
    this.phase = "over";
    throw new LoginOrderError(`${request} has no place in this login`);
  }
}
