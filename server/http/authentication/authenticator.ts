/**
 * Authenticates HTTP requests by API key, cluster user credentials or client certificate, and
 * decides whether an anonymous request, such as one from localhost, is allowed.
 */
import { LRUCache } from "lru-cache";
import { apiKeyConfig } from "../../../config/api_keys.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import type { Clock, Timer } from "../../../lib/async/clock.ts";
import type { Random } from "../../../lib/random.ts";
import { ApiKeyError, holderOf, type KeyHolder } from "../../../security/api_keys.ts";
import type { DirectLogins } from "../../../security/direct_logins.ts";
import { ANONYMOUS, type Principal, principalText } from "../../../security/principal.ts";
import { REVOCATION_GRACE_MS, Revocations, validityCheck } from "../../../security/revocations.ts";
import {
  LoginRefusedError,
  type Proven,
  type RevocationCheck,
} from "../../../security/sasl/exchange.ts";
import { TooManyLoginsError } from "../../../security/sasl/hash_queue.ts";
import type { LoginLog } from "../../../broker/authentication/authentication_log.ts";
import { Client } from "../../../broker/network/client.ts";
import type { Caller, Role } from "../../../services/host/caller.ts";
import { cookiesOf, type Credentials, CredentialsError, credentialsOf } from "./credentials.ts";
import { HTTP_LISTENER } from "../../../broker/network/https_listeners.ts";
import { LoginThrottle } from "./login_throttle.ts";
import { PasswordCache } from "./password_cache.ts";
import type { Exchange, Place, Visitor } from "../request_origin.ts";
import { refusal } from "../responses.ts";
import { Sessions } from "./sessions.ts";
import type { StoredKeys } from "./stored_api_keys.ts";

/**
 * Successful authentications are logged once per interval for each address and principal, tracked
 * in a bounded cache.
 */
const LOG_INTERVAL_MS = 10 * 60 * 1000;
const LOG_ENTRIES_MAX = 1_000;

/** The `Retry-After` value for a client with too many authentication attempts. */
const RETRY_S = 5;

export interface AdmissionOptions {
  readonly config: BrokerConfig;
  readonly nodeId: number;
  /** Whether an authorizer is configured. */
  readonly hasRights: boolean;
  /** The source of API keys during startup, before the dynamic configs are applied. */
  readonly storedKeys: StoredKeys;
  readonly isStarting: () => boolean;
  readonly logins: DirectLogins;
  readonly log: LoginLog;
  readonly clock: Clock;
  readonly random: Random;
}

/** An authenticated identity. */
export interface Identity {
  readonly principal: Principal;
  readonly role: Role;
  /** Covers expiry as well. */
  readonly revocation: RevocationCheck;
}

const isAuthenticationError = (error: unknown): error is Error =>
  error instanceof LoginRefusedError || error instanceof ApiKeyError ||
  error instanceof CredentialsError;

export class Admission {
  readonly sessions: Sessions;
  private readonly throttle: LoginThrottle;
  private readonly passwords: PasswordCache;
  private readonly revocations: Revocations;
  /**
   * Credential checks in progress. Concurrent requests with the same credentials share one check.
   */
  private readonly checking = new Map<string, Promise<Proven>>();
  /** When each recent authentication was last logged, by address and principal. */
  private readonly told = new LRUCache<string, number>({ max: LOG_ENTRIES_MAX });

  constructor(readonly options: AdmissionOptions) {
    const { config, clock, random } = options;
    const failureDelayMs = () => config.number("connection.failed.authentication.delay.ms");
    this.sessions = new Sessions({ clock, random });
    this.throttle = new LoginThrottle(clock, failureDelayMs);
    this.passwords = new PasswordCache(clock, random);
    this.revocations = new Revocations(clock);
  }

  /** Whether the client is allowed in without authentication. */
  isOpenTo({ isLocal }: Visitor): boolean {
    const { config, hasRights: hasAuthorizer } = this.options;
    const mode = config.text("takhin.http.auth");
    return mode === "none" || (mode === "remote" && isLocal && !hasAuthorizer);
  }

  /**
   * Returns the caller, or the response that rejects the request. The request is aborted if its
   * credential is revoked.
   */
  async admit(
    request: Request,
    { visitor: remote, exchange }: Pick<Place, "visitor" | "exchange">,
  ): Promise<Caller | Response> {
    let identity: Identity | null;
    try {
      const credentials = credentialsOf(request.headers, this.options.nodeId);
      identity = credentials === null ? null : await this.identify(credentials, remote);
      identity ??= this.byCertificate(remote);
    } catch (error) {
      return await this.refused(request, remote, error);
    }
    if (identity === null && !this.isOpenTo(remote)) {
      return unauthorized(
        request,
        "Authentication required. Send an API key, or a username and password.",
      );
    }
    remote.onAuthenticated?.();
    if (identity !== null && exchange !== undefined) this.abortOnRevocation(identity, exchange);
    const { host, port } = remote;
    return { ...identity ?? { principal: ANONYMOUS, role: "admin" }, host, port, clientId: "http" };
  }

  /**
   * Routes end their streams with an error of their own protocol (`ServiceHost.watchAccess`). This ends the rest:
   * routes that do not, clients that have stopped reading, and uploads.
   */
  private abortOnRevocation({ revocation }: Identity, exchange: Exchange): void {
    let grace: Timer | null = null;
    const unwatch = this.revocations.watch(revocation, () => {
      grace = this.options.clock.schedule(REVOCATION_GRACE_MS, () => exchange.abort());
    });
    void exchange.ended.then(() => {
      unwatch();
      grace?.cancel();
    });
  }

  /** A connection can outlast the certificate that was valid at its handshake. */
  private byCertificate({ principal }: Visitor): Identity | null {
    if (principal === null) return null;
    const expiresMs = principal.certificateExpiresMs ?? null;
    const revocation = validityCheck(undefined, expiresMs, this.options.clock);
    if (revocation() !== null) throw new CredentialsError("the client certificate has expired");
    return { principal, role: "admin", revocation };
  }

  /**
   * Returns null if the credentials are ignored, as if none had been sent. Throws an error that
   * matches `isAuthenticationError` if they are invalid.
   */
  async identify(credentials: Credentials, remote: Visitor): Promise<Identity | null> {
    const { logins: verifier } = this.options;
    switch (credentials.kind) {
      case "key":
        return await this.byKey(credentials.key, credentials.isCookie, remote);
      case "session": {
        const session = this.sessions.find(credentials.id);
        return session && { ...session, role: "admin" };
      }
      case "password":
        // Some clients always send a password, even if the cluster has no users.
        if (!verifier.takePasswords && this.isOpenTo(remote)) return null;
        return this.asUser(await this.byPassword(credentials, remote), "password", remote);
      case "token":
        if (!verifier.takeTokens && this.isOpenTo(remote)) return null;
        return this.asUser(await this.byToken(credentials.token, remote), "token", remote);
    }
  }

  /** Ends the browser session, and the streams that were opened with its cookies. */
  async logOut(request: Request, { host }: Visitor): Promise<void> {
    const { key, sessionId } = cookiesOf(request.headers, this.options.nodeId);
    if (sessionId !== null) this.sessions.end(sessionId);
    const holder = key === null ? null : await this.cookieKeyHolder(key);
    if (holder !== null) this.sessions.endKeyCookie(host, holder.name);
  }

  /** Throws `ApiKeyError`. */
  private async keyHolder(key: string): Promise<KeyHolder> {
    const { config, clock, storedKeys, isStarting } = this.options;
    const stored = isStarting() ? await storedKeys.get() : null;
    const valueOf = (name: string) =>
      config.value(apiKeyConfig(name)) ?? (isStarting() ? stored?.get(name) : null) ?? null;
    return holderOf(key, valueOf, clock.now());
  }

  /** Returns null for an invalid key, because a browser keeps sending a stale cookie. */
  private async cookieKeyHolder(key: string): Promise<KeyHolder | null> {
    try {
      return await this.keyHolder(key);
    } catch (error) {
      if (error instanceof ApiKeyError) return null;
      throw error;
    }
  }

  private async byKey(key: string, isCookie: boolean, remote: Visitor): Promise<Identity | null> {
    const holder = await (isCookie ? this.cookieKeyHolder(key) : this.keyHolder(key));
    if (holder === null) return null;
    const { name, principal, role, expiresMs } = holder;
    const logout = isCookie ? this.sessions.keyCookieLogout(remote.host, name) : null;
    const check = () => logout?.() ?? holder.revocation();
    this.tell(principal, "API key", remote);
    return { principal, role, revocation: validityCheck(check, expiresMs, this.options.clock) };
  }

  private async byPassword(
    { user, password }: { readonly user: string; readonly password: string },
    { host }: Visitor,
  ): Promise<Proven> {
    const { logins: verifier } = this.options;
    const cached = this.passwords.find(host, user, password);
    if (cached !== null) return cached;
    const proven = await this.shared([host, user, password], () => {
      const check = () => verifier.logIn(user, password);
      return this.throttle.password(host, user, verifier.hasUser(user), check);
    });
    this.passwords.add(host, user, password, proven);
    return proven;
  }

  private byToken(token: string, { host }: Visitor): Promise<Proven> {
    return this.shared([host, token], async () => {
      try {
        return await this.options.logins.token(token);
      } catch (error) {
        if (isAuthenticationError(error)) await this.throttle.rejection(host);
        throw error;
      }
    });
  }

  private shared(credentials: readonly string[], check: () => Promise<Proven>): Promise<Proven> {
    const key = JSON.stringify(credentials);
    let checking = this.checking.get(key);
    if (checking === undefined) {
      this.checking.set(key, checking = check());
      const end = () => void this.checking.delete(key);
      checking.then(end, end);
    }
    return checking;
  }

  /** Users are limited only by ACLs, not by a role. */
  private asUser(proven: Proven, mechanism: string, remote: Visitor): Identity {
    const revocation = validityCheck(proven.revocation, proven.expiresMs, this.options.clock);
    // The credential may have been revoked while it was being checked.
    const reason = revocation();
    if (reason !== null) throw new LoginRefusedError(reason);
    this.tell(proven.principal, mechanism, remote);
    return { principal: proven.principal, role: "admin", revocation };
  }

  private clientOf({ host, port }: Visitor, principal = ANONYMOUS): Client {
    const client = new Client(host, port, HTTP_LISTENER, "broker");
    client.identify(principal);
    return client;
  }

  /** Logs a successful authentication. Every request authenticates, so this is rate limited. */
  private tell(principal: Principal, mechanism: string, remote: Visitor): void {
    const key = `${remote.host} ${principalText(principal)}`;
    const nowMs = this.options.clock.monotonic();
    if (nowMs - (this.told.peek(key) ?? -Infinity) < LOG_INTERVAL_MS) return;
    this.told.set(key, nowMs);
    this.options.log.loggedIn(this.clientOf(remote, principal), mechanism);
  }

  /** Returns the response to a failed authentication, after a delay. Rethrows any other error. */
  async refused(request: Request, remote: Visitor, error: unknown): Promise<Response> {
    const { log } = this.options;
    try {
      if (!isAuthenticationError(error)) throw error;
      // A failed password or token check has already been delayed.
      if (!(error instanceof LoginRefusedError)) await this.throttle.rejection(remote.host);
      log.refused(this.clientOf(remote), "HTTP", error.message);
      const message = error instanceof LoginRefusedError
        ? error.told ?? "Authentication failed: invalid credentials."
        : `${error.message}.`;
      return unauthorized(request, message);
    } catch (other) {
      if (!(other instanceof TooManyLoginsError)) throw other;
      log.refused(this.clientOf(remote), "HTTP", other.message);
      return refusal(429, other.message, { "retry-after": String(RETRY_S) });
    }
  }
}

/**
 * Omits the Basic challenge for requests from scripts, because it would make the browser show its
 * own password dialog.
 */
function unauthorized({ headers }: Request, message: string): Response {
  const isFromScript = (headers.get("sec-fetch-mode") ?? "navigate") !== "navigate";
  const challenges = isFromScript ? [] : ['Basic realm="takhin", charset="UTF-8"'];
  return refusal(
    401,
    message,
    [...challenges, 'Bearer realm="takhin"'].map((challenge) => [
      "www-authenticate",
      challenge,
    ]),
  );
}
