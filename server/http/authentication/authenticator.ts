/**
 * Authenticates HTTP requests by API key, cluster user credentials or client certificate, and
 * decides whether an anonymous request, such as one from localhost, is allowed.
 */
import { LRUCache } from "lru-cache";
import { apiKeyConfig } from "../../../config/api_keys.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import {
  highestRole,
  ROLES_CLAIM_KEY,
  ROLES_MAPPING_KEY,
} from "../../../config/security/token_roles.ts";
import type { Clock, Timer } from "../../../lib/async/clock.ts";
import { claimAt } from "../../../lib/crypto/jwt.ts";
import type { Random } from "../../../lib/random.ts";
import { ApiKeyError, verifyApiKey } from "../../../security/api_keys.ts";
import type { DirectAuthenticator } from "../../../security/direct_authenticator.ts";
import { ANONYMOUS, type Principal, principalText } from "../../../security/principal.ts";
import { REVOCATION_GRACE_MS, Revocations, validityCheck } from "../../../security/revocations.ts";
import {
  type AuthenticatedIdentity,
  SaslAuthenticationError,
} from "../../../security/sasl/exchange.ts";
import {
  RetryAuthenticationError,
  TooManyAuthenticationsError,
} from "../../../security/sasl/hash_queue.ts";
import type { AuthenticationLog } from "../../../broker/authentication/authentication_log.ts";
import { Client } from "../../../broker/network/client.ts";
import type { Caller, Role } from "../../../services/host/caller.ts";
import { type Credentials, CredentialsError, parseCredentials } from "./credentials.ts";
import type { ListenerLogins } from "./listener_logins.ts";
import { HTTP_LISTENER } from "../../../broker/network/https_listeners.ts";
import { AuthenticationThrottle } from "./authentication_throttle.ts";
import { PasswordCache } from "./password_cache.ts";
import type { Exchange, RemoteClient, RequestOrigin } from "../request_origin.ts";
import { errorResponse } from "../responses.ts";
import { type Identity, Sessions } from "./sessions.ts";
import type { StoredApiKeys } from "./stored_api_keys.ts";
import { httpPrincipalOf } from "./token_principal.ts";

/**
 * Successful authentications are logged once per interval for each address and principal, tracked
 * in a bounded cache.
 */
const LOG_INTERVAL_MS = 10 * 60 * 1000;
const LOG_ENTRIES_MAX = 1_000;

/** The `Retry-After` value for a client with too many authentication attempts. */
const RETRY_AFTER_S = 5;

export interface HttpAuthenticatorOptions {
  readonly config: BrokerConfig;
  readonly nodeId: number;
  /** Whether an authorizer is configured. */
  readonly hasAuthorizer: boolean;
  readonly listenerLogins: ListenerLogins;
  /** The source of API keys during startup, before the dynamic configs are applied. */
  readonly storedKeys: StoredApiKeys;
  readonly isStarting: () => boolean;
  readonly verifier: DirectAuthenticator;
  readonly log: AuthenticationLog;
  readonly clock: Clock;
  readonly random: Random;
}

/** A token is valid, but its claim grants no role. */
class NoRoleError extends Error {
  override name = "NoRoleError";
}

const isAuthenticationError = (error: unknown): error is Error =>
  error instanceof SaslAuthenticationError || error instanceof ApiKeyError ||
  error instanceof CredentialsError;

export class HttpAuthenticator {
  readonly sessions: Sessions;
  private readonly throttle: AuthenticationThrottle;
  private readonly passwords: PasswordCache;
  private readonly revocations: Revocations;
  /**
   * Credential checks in progress. Concurrent requests with the same credentials share one check.
   */
  private readonly checking = new Map<string, Promise<AuthenticatedIdentity>>();
  /** When each recent authentication was last logged, by address and principal. */
  private readonly lastLoggedMs = new LRUCache<string, number>({ max: LOG_ENTRIES_MAX });

  constructor(readonly options: HttpAuthenticatorOptions) {
    const { config, clock, random } = options;
    const failureDelayMs = () => config.number("connection.failed.authentication.delay.ms");
    this.sessions = new Sessions({ clock, random });
    this.throttle = new AuthenticationThrottle(clock, failureDelayMs);
    this.passwords = new PasswordCache(clock, random);
    this.revocations = new Revocations(clock);
  }

  /** Whether the node has ACLs or roles, or would require authentication of this client for Kafka. */
  isSecuredFor({ isLocal }: RemoteClient): boolean {
    const { config, hasAuthorizer, listenerLogins } = this.options;
    return hasAuthorizer || config.text(ROLES_CLAIM_KEY) !== null ||
      (isLocal ? listenerLogins.local : listenerLogins.remote);
  }

  /** Whether the client is allowed in without authentication. */
  private allowsAnonymous(remote: RemoteClient): boolean {
    const mode = this.options.config.text("takhin.http.auth");
    return mode === "none" || (mode === "remote" && remote.isLocal && !this.isSecuredFor(remote));
  }

  /**
   * Returns the caller, or the response that rejects the request. The request is aborted if its
   * credential is revoked.
   */
  async authenticate(
    request: Request,
    { remote, exchange }: Pick<RequestOrigin, "remote" | "exchange">,
  ): Promise<Caller | Response> {
    let identity: Identity | null;
    try {
      const credentials = parseCredentials(request.headers, this.options.nodeId);
      identity = credentials === null ? null : await this.identify(credentials, remote);
      identity ??= this.authenticateCertificate(remote);
    } catch (error) {
      return await this.failureResponse(request, remote, error);
    }
    if (identity === null && !this.allowsAnonymous(remote)) {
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
  private authenticateCertificate({ principal }: RemoteClient): Identity | null {
    if (principal === null) return null;
    const expiresMs = principal.certificateExpiresMs ?? null;
    const revocation = validityCheck(undefined, expiresMs, this.options.clock);
    if (revocation() !== null) throw new CredentialsError("the client certificate has expired");
    return { principal, role: "admin", revocation };
  }

  /**
   * Returns null if the credentials are ignored, as if none had been sent. Throws an error that
   * matches `isAuthenticationError` if they are invalid, or `NoRoleError`.
   */
  async identify(credentials: Credentials, remote: RemoteClient): Promise<Identity | null> {
    const { verifier } = this.options;
    switch (credentials.kind) {
      case "key":
        return await this.authenticateKey(credentials.key, remote);
      case "session":
        return this.sessions.find(credentials.id);
      case "password":
        // Some clients always send a password, even if the cluster has no users.
        if (!verifier.acceptsPasswords && this.allowsAnonymous(remote)) return null;
        return this.toUserIdentity(
          await this.authenticatePassword(credentials, remote),
          "password",
          remote,
        );
      case "token":
        if (!verifier.acceptsTokens && this.allowsAnonymous(remote)) return null;
        return this.toUserIdentity(
          await this.authenticateToken(credentials.token, remote),
          "token",
          remote,
        );
    }
  }

  /** Throws `ApiKeyError`. */
  private async authenticateKey(key: string, remote: RemoteClient): Promise<Identity> {
    const { config, clock, storedKeys, isStarting } = this.options;
    const stored = isStarting() ? await storedKeys.get() : null;
    const valueOf = (name: string) =>
      config.value(apiKeyConfig(name)) ?? (isStarting() ? stored?.get(name) : null) ?? null;
    const verified = verifyApiKey(key, valueOf, clock.now());
    const { name, principal, role } = verified;
    this.logSuccess(principal, "API key", remote);
    const revocation = validityCheck(verified.revocation, verified.expiresMs, clock);
    return { principal, role, apiKey: name, revocation };
  }

  private async authenticatePassword(
    { user, password }: { readonly user: string; readonly password: string },
    { host }: RemoteClient,
  ): Promise<AuthenticatedIdentity> {
    const { verifier } = this.options;
    const cached = this.passwords.find(host, user, password);
    if (cached !== null) return cached;
    const authenticated = await this.deduplicate([host, user, password], () => {
      const check = () => verifier.authenticatePassword(user, password);
      return this.throttle.checkPassword(host, user, verifier.hasUser(user), check);
    });
    this.passwords.add(host, user, password, authenticated);
    return authenticated;
  }

  private authenticateToken(token: string, { host }: RemoteClient): Promise<AuthenticatedIdentity> {
    const { config, verifier } = this.options;
    return this.deduplicate([host, token], async () => {
      try {
        const identity = await verifier.authenticateToken(token);
        return { ...identity, principal: httpPrincipalOf(identity, config) };
      } catch (error) {
        if (isAuthenticationError(error)) await this.throttle.delayRejection(host);
        throw error;
      }
    });
  }

  private deduplicate(
    credentials: readonly string[],
    check: () => Promise<AuthenticatedIdentity>,
  ): Promise<AuthenticatedIdentity> {
    const key = JSON.stringify(credentials);
    let checking = this.checking.get(key);
    if (checking === undefined) {
      this.checking.set(key, checking = check());
      const end = () => void this.checking.delete(key);
      checking.then(end, end);
    }
    return checking;
  }

  /** Only a token can limit a user's role. Throws `NoRoleError`. */
  private roleOf({ principal, claims }: AuthenticatedIdentity): Role {
    const { config } = this.options;
    const name = config.text(ROLES_CLAIM_KEY);
    if (name === null || claims === undefined) return "admin";
    const claim = claimAt(claims, [name]) ?? claimAt(claims, name.split("."));
    const role = highestRole(config.string(ROLES_MAPPING_KEY), [claim].flat());
    if (role !== null) return role;
    const reason = claim === undefined
      ? `the token has no "${name}" claim`
      : `no value of the token's "${name}" claim is in ${ROLES_MAPPING_KEY}`;
    throw new NoRoleError(`${principalText(principal)} has no role: ${reason}`);
  }

  private toUserIdentity(
    authenticated: AuthenticatedIdentity,
    mechanism: string,
    remote: RemoteClient,
  ): Identity {
    const revocation = validityCheck(
      authenticated.revocation,
      authenticated.expiresMs,
      this.options.clock,
    );
    // The credential may have been revoked while it was being checked.
    const reason = revocation();
    if (reason !== null) throw new SaslAuthenticationError(reason);
    const role = this.roleOf(authenticated);
    this.logSuccess(authenticated.principal, mechanism, remote);
    return { principal: authenticated.principal, role, revocation };
  }

  private clientOf({ host, port }: RemoteClient, principal = ANONYMOUS): Client {
    const client = new Client(host, port, HTTP_LISTENER, "broker");
    client.identify(principal);
    return client;
  }

  /** Logs a successful authentication. Every request authenticates, so this is rate limited. */
  private logSuccess(principal: Principal, mechanism: string, remote: RemoteClient): void {
    const key = `${remote.host} ${principalText(principal)}`;
    const nowMs = this.options.clock.monotonic();
    if (nowMs - (this.lastLoggedMs.peek(key) ?? -Infinity) < LOG_INTERVAL_MS) return;
    this.lastLoggedMs.set(key, nowMs);
    this.options.log.recordSuccess(this.clientOf(remote, principal), mechanism);
  }

  /** Returns the response to a failed authentication, after a delay. Rethrows any other error. */
  async failureResponse(request: Request, remote: RemoteClient, error: unknown): Promise<Response> {
    const { log } = this.options;
    // The token is valid, so this is not a guess that needs a delay.
    if (error instanceof NoRoleError) {
      log.recordFailure(this.clientOf(remote), "HTTP", error.message);
      return errorResponse(403, `${error.message}. Ask an administrator for access.`);
    }
    try {
      if (!isAuthenticationError(error)) throw error;
      // A failed password or token check has already been delayed.
      if (!(error instanceof SaslAuthenticationError)) {
        await this.throttle.delayRejection(remote.host);
      }
      log.recordFailure(this.clientOf(remote), "HTTP", error.message);
      const message = error instanceof SaslAuthenticationError
        ? error.clientMessage ?? "Authentication failed: invalid credentials."
        : `${error.message}.`;
      return unauthorized(request, message);
    } catch (other) {
      if (!(other instanceof RetryAuthenticationError)) throw other;
      log.recordFailure(this.clientOf(remote), "HTTP", other.message);
      const status = other instanceof TooManyAuthenticationsError ? 429 : 503;
      return errorResponse(status, other.message, { "retry-after": String(RETRY_AFTER_S) });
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
  return errorResponse(
    401,
    message,
    [...challenges, 'Bearer realm="takhin"'].map((challenge) => [
      "www-authenticate",
      challenge,
    ]),
  );
}
