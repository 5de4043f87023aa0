/** Selects and configures the token validator of an OAUTHBEARER listener. */
import type { ListenerConfig } from "../../../config/listener_config.ts";
import {
  DEFAULT_JWT_VALIDATOR,
  STRIMZI_VALIDATOR,
  UNSECURED_VALIDATOR,
} from "../../../config/security/sasl_classes.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import type { FileSystem } from "../../../lib/fs/files.ts";
import type { Claims } from "../../../lib/crypto/jwt.ts";
import type { SaslMechanism } from "../../sasl_server_authenticator.ts";
import {
  type CheckToken,
  createSignedTokenCheck,
  createUnsecuredTokenCheck,
  readSubject,
  requireAudience,
  requireIssuer,
  TokenError,
} from "../tokens.ts";
import { Endpoint, parseEndpointUrl } from "./endpoint.ts";
import type { JwksRegistry, JwksSettings } from "./jwks_registry.ts";
import {
  type Environment,
  KAFKA_LOGIN_OPTION,
  OAuthOptions,
  STRIMZI_LOGIN_OPTIONS,
  systemEnvironment,
} from "./options.ts";
import { readStrimziValidator } from "./strimzi_validator.ts";

const HANDLER = "sasl.server.callback.handler.class";
const JWKS_URL = "sasl.oauthbearer.jwks.endpoint.url";
const AUDIENCE = "sasl.oauthbearer.expected.audience";
const ISSUER = "sasl.oauthbearer.expected.issuer";
const ANY_ISSUER = "sasl.oauthbearer.allow.unverified.issuer";

const UNKNOWN_KEY_PAUSE_MS = 1_000;

const UNSECURED_OPTION =
  /^unsecuredValidator(PrincipalClaimName|ScopeClaimName|RequiredScope|AllowableClockSkewMs)$/;

/** The options of the unsecured validator that do not restrict who is accepted, or under which name. */
const IGNORABLE_UNSECURED_OPTION = /^unsecuredValidator(ScopeClaimName|AllowableClockSkewMs)$/;

export interface ValidatorSources {
  readonly clock: Clock;
  readonly files: FileSystem;
  readonly jwks: JwksRegistry;
  /** The default is the environment of this process. */
  readonly environment?: Environment;
}

export interface TokenValidator extends Pick<SaslMechanism, "prepare" | "jwks"> {
  readonly check: CheckToken;
  readonly warnings: readonly string[];
}

/**
 * Rejects every option that neither matches `allowed` nor is used to obtain this node's own token.
 */
function rejectUnknownOptions(options: OAuthOptions, allowed: RegExp): void {
  options.rejectUnknown(
    (name) =>
      allowed.test(name) || KAFKA_LOGIN_OPTION.test(name) || STRIMZI_LOGIN_OPTIONS.includes(name),
    (name) =>
      name.startsWith("oauth.")
        ? `would be ignored; set ${options.config.prefixedKey(HANDLER)}=${STRIMZI_VALIDATOR}`
        : "would be ignored by this listener's token validator; correct or remove it",
  );
}

/** Checks the issuer and audience, if Kafka's keys for them are set. */
function expectedClaims(config: ListenerConfig): (claims: Claims) => void {
  const issuer = config.text(ISSUER);
  const audiences = config.list(AUDIENCE);
  return (claims) => {
    if (issuer !== null) requireIssuer(claims, issuer);
    if (audiences.length > 0) requireAudience(claims, audiences);
  };
}

function signedValidator(
  settings: JwksSettings,
  options: OAuthOptions,
  userOf: (claims: Claims) => string,
  warnings: string[],
  { jwks, clock }: ValidatorSources,
): TokenValidator {
  const { endpoint } = settings;
  const cache = jwks.cacheFor(settings, options);
  const clockSkewSeconds = options.config.number("sasl.oauthbearer.clock.skew.seconds");
  if (endpoint.isUnauthenticated) {
    warnings.push(
      "OAUTHBEARER does not verify the identity of the JWKS endpoint, so an attacker on the " +
        "network can substitute signing keys; use https: with hostname verification",
    );
  }
  return {
    check: createSignedTokenCheck(cache, { clockSkewSeconds, userOf }, clock),
    warnings,
    jwks: cache,
    async prepare() {
      await (endpoint.isFile ? cache.reload() : endpoint.readTls());
    },
  };
}

/** The equivalent of Kafka's `BrokerJwtValidator`. */
function kafkaValidator(options: OAuthOptions, sources: ValidatorSources): TokenValidator {
  const { config } = options;
  rejectUnknownOptions(options, IGNORABLE_UNSECURED_OPTION);
  const url = parseEndpointUrl(
    config.text(JWKS_URL)!,
    (problem) => config.reject(JWKS_URL, problem),
  );
  const refreshMs = config.number("sasl.oauthbearer.jwks.endpoint.refresh.ms");
  const settings: JwksSettings = {
    endpoint: Endpoint.fromKafkaOptions(url, options, sources.files),
    policy: {
      refreshMs,
      expiryMs: refreshMs + config.number("takhin.sasl.jwks.grace.ms"),
      minPauseMs: UNKNOWN_KEY_PAUSE_MS,
      backoffMs: config.number("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"),
      backoffMaxMs: config.number("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"),
    },
    keyUse: "sig-or-absent",
    headers: () => ({ accept: "application/json, application/jwk-set+json" }),
  };
  if (config.text(ISSUER) === null && !config.boolean(ANY_ISSUER)) {
    config.reject(
      ISSUER,
      `must be set with ${JWKS_URL}; set it to the issuer of your provider's tokens, or set ` +
        `${ANY_ISSUER}=true to accept any issuer`,
    );
  }
  const warnings: string[] = [];
  const hasAudience = config.list(AUDIENCE).length > 0;
  const allowsAnyAudience = config.boolean("sasl.oauthbearer.allow.unverified.audience");
  if (!hasAudience && allowsAnyAudience) {
    warnings.push(`OAUTHBEARER accepts tokens for any audience; set ${AUDIENCE}`);
  } else if (!hasAudience) {
    warnings.push(
      "OAUTHBEARER rejects every token that has an audience, and accepts tokens without one; " +
        `set ${AUDIENCE}`,
    );
  }
  if (config.text(HANDLER) === UNSECURED_VALIDATOR) {
    warnings.push(
      `OAUTHBEARER requires signed tokens despite ${HANDLER}, because ${JWKS_URL} is set`,
    );
  }
  const requireExpected = expectedClaims(config);
  const subjectClaim = config.text("sasl.oauthbearer.sub.claim.name") ?? "sub";
  const userOf = (claims: Claims) => {
    requireExpected(claims);
    // RFC 7519, 4.1.3: a recipient that is not named in "aud" must reject the token.
    if (!hasAudience && !allowsAnyAudience && (claims.aud ?? null) !== null) {
      throw new TokenError(`the token has an audience, but ${AUDIENCE} is not set`);
    }
    if (typeof claims.iat !== "number" || claims.iat < 0) {
      throw new TokenError('the token has no valid "iat" claim');
    }
    return readSubject(claims, subjectClaim);
  };
  return signedValidator(settings, options, userOf, warnings, sources);
}

function strimziValidator(jaasOptions: OAuthOptions, sources: ValidatorSources): TokenValidator {
  const { config } = jaasOptions;
  const { environment = systemEnvironment, files } = sources;
  const strimzi = readStrimziValidator(jaasOptions, environment, files);
  const warnings: string[] = [];
  if (!strimzi.checksAudience && config.list(AUDIENCE).length === 0) {
    warnings.push(
      'OAUTHBEARER accepts tokens for any audience; set oauth.check.audience="true" and ' +
        "oauth.client.id",
    );
  }
  if (!strimzi.checksIssuer && config.text(ISSUER) === null) {
    warnings.push("OAUTHBEARER accepts tokens from any issuer; set oauth.valid.issuer.uri");
  }
  const requireExpected = expectedClaims(config);
  const userOf = (claims: Claims) => {
    requireExpected(claims);
    // Strimzi allows no clock skew for the expiry.
    if ((claims.exp as number) * 1000 <= sources.clock.now()) {
      throw new TokenError("the token has expired");
    }
    return strimzi.userOf(claims);
  };
  return signedValidator(strimzi.jwks, strimzi.options, userOf, warnings, sources);
}

/** Kafka's default validator, for development only. Nothing else in the configuration may contradict it. */
function unsecuredValidator(options: OAuthOptions, clock: Clock): TokenValidator {
  const { config } = options;
  rejectUnknownOptions(options, UNSECURED_OPTION);
  const handler = config.text(HANDLER);
  const names = [...options.values.keys()];
  const isRequested = handler === null
    ? names.some((name) => name.startsWith("unsecured"))
    : handler === UNSECURED_VALIDATOR;
  if (!isRequested) {
    config.reject(
      JWKS_URL,
      "OAUTHBEARER requires the URL of the keys that sign its tokens. To accept unsigned tokens " +
        `in development, set ${config.prefixedKey(HANDLER)}=${UNSECURED_VALIDATOR}`,
    );
  }
  const signedOnly = [
    config.text(ISSUER) !== null && ISSUER,
    config.list(AUDIENCE).length > 0 && AUDIENCE,
    config.text("sasl.oauthbearer.jwt.validator.class") !== DEFAULT_JWT_VALIDATOR &&
    "sasl.oauthbearer.jwt.validator.class",
    config.text("sasl.oauthbearer.token.endpoint.url") !== null && handler === null &&
    "sasl.oauthbearer.token.endpoint.url",
    handler === null && names.find((name) => name.startsWith("oauth.")),
  ].find((name) => typeof name === "string");
  if (signedOnly !== undefined) {
    config.reject(
      JWKS_URL,
      `${signedOnly} implies signed tokens, but this listener would accept unsigned ones; ` +
        `set the JWKS URL, or remove ${signedOnly}`,
    );
  }
  const rules = {
    subjectClaim: options.text("unsecuredValidatorPrincipalClaimName") ?? "sub",
    scopeClaim: options.text("unsecuredValidatorScopeClaimName") ?? "scope",
    requiredScopes: options.text("unsecuredValidatorRequiredScope")?.split(/\s+/) ?? [],
    clockSkewMs: options.integer("unsecuredValidatorAllowableClockSkewMs", 0),
  };
  const warning = "OAUTHBEARER accepts unsigned tokens, so any client can authenticate as any " +
    `user; set ${JWKS_URL} outside development`;
  return { check: createUnsecuredTokenCheck(rules, clock), warnings: [warning] };
}

/** Throws `ConfigError` for a setting that would have to be ignored. */
export function tokenValidator(
  config: ListenerConfig,
  jaasOptions: ReadonlyMap<string, string>,
  sources: ValidatorSources,
): TokenValidator {
  const options = new OAuthOptions(config, jaasOptions);
  const handler = config.text(HANDLER);
  if (handler === STRIMZI_VALIDATOR) return strimziValidator(options, sources);
  return config.text(JWKS_URL) === null
    ? unsecuredValidator(options, sources.clock)
    : kafkaValidator(options, sources);
}
