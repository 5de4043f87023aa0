/** Broker configs for retrieving and validating SASL/OAUTHBEARER tokens. */
import {
  boolean,
  className,
  type ConfigKeys,
  int,
  list,
  long,
  onlyBuiltIn,
  password,
  safeToIgnore,
  securityRelevant,
  type SecurityRule,
  string,
  UNUSED,
} from "../define.ts";
import {
  CLIENT_JWT_VALIDATOR,
  DEFAULT_JWT_RETRIEVER,
  DEFAULT_JWT_VALIDATOR,
  JWT_RETRIEVERS,
  JWT_VALIDATORS,
} from "../security/sasl_classes.ts";

const USE_CLIENT_SECRET =
  "remove the key, and use a client ID and secret, or a file: token endpoint";

const forOAuth = (rule: SecurityRule): SecurityRule => (value, scope) =>
  scope.mechanism === "OAUTHBEARER" ? rule(value, scope) : null;

const builtInValidator = onlyBuiltIn(
  JWT_VALIDATORS,
  "its checks would be skipped. Remove the key, and set sasl.oauthbearer.jwks.endpoint.url",
);

const validatorRule: SecurityRule = (value, scope) =>
  scope.isClient && value === CLIENT_JWT_VALIDATOR ? null : builtInValidator(value, scope);

/** For the keys that make Kafka authenticate to the provider with an assertion instead of a secret. */
const assertionRule: SecurityRule = (_, { isClient }) =>
  isClient ? `client assertions are not supported; ${USE_CLIENT_SECRET}` : null;

export const SECURITY_OAUTH_CONFIGS = {
  "sasl.oauthbearer.token.endpoint.url": string(null, {
    doc: "URL of the OAuth provider's token endpoint, or a file: URL of a file that contains a " +
      "token.",
  }),
  "sasl.oauthbearer.client.credentials.client.id": string(null, {
    doc: "Client ID for authenticating to the OAuth provider. Defaults to clientId in the JAAS " +
      "config.",
  }),
  "sasl.oauthbearer.client.credentials.client.secret": password(null, {
    doc:
      "Client secret for authenticating to the OAuth provider. Defaults to clientSecret in the " +
      "JAAS config.",
  }),
  "sasl.oauthbearer.scope": string(null, {
    doc: "Scope to request from the token endpoint. Defaults to scope in the JAAS config.",
  }),
  "sasl.oauthbearer.jwt.retriever.class": className(
    DEFAULT_JWT_RETRIEVER,
    {
      doc: "Java class that retrieves JWTs.",
      ...securityRelevant(UNUSED.jvm, forOAuth(onlyBuiltIn(JWT_RETRIEVERS, USE_CLIENT_SECRET))),
    },
  ),
  "sasl.oauthbearer.jwt.validator.class": className(
    DEFAULT_JWT_VALIDATOR,
    {
      doc: "Java class that validates JWTs.",
      ...securityRelevant(UNUSED.jvm, forOAuth(validatorRule)),
    },
  ),
  "sasl.oauthbearer.assertion.file": string(null, {
    doc: "File with a signed assertion, reloaded when it changes. If set, the other assertion " +
      "configs are ignored.",
    isPath: true,
    ...securityRelevant(UNUSED.assertions, forOAuth(assertionRule)),
  }),
  "sasl.oauthbearer.assertion.algorithm": string("RS256", {
    doc: "Algorithm for signing the assertion.",
    in: ["ES256", "RS256"],
    ignoreCase: true,
    ...safeToIgnore(UNUSED.assertions),
  }),
  "sasl.oauthbearer.assertion.private.key.file": string(null, {
    doc: "PEM file with the private key for signing the assertion, reloaded when it changes.",
    isPath: true,
    ...securityRelevant(UNUSED.assertions, forOAuth(assertionRule)),
  }),
  "sasl.oauthbearer.assertion.private.key.passphrase": password(null, {
    doc: "Passphrase of sasl.oauthbearer.assertion.private.key.file, if the key is encrypted.",
    ...safeToIgnore(UNUSED.assertions),
  }),
  "sasl.oauthbearer.assertion.template.file": string(null, {
    doc: "File with additional headers and claims for the assertion.",
    isPath: true,
    ...safeToIgnore(UNUSED.assertions),
  }),
  "sasl.oauthbearer.assertion.claim.aud": string(null, {
    doc: 'Audience ("aud") claim of the assertion.',
    ...safeToIgnore(UNUSED.assertions),
  }),
  "sasl.oauthbearer.assertion.claim.iss": string(null, {
    doc: 'Issuer ("iss") claim of the assertion.',
    ...securityRelevant(UNUSED.assertions, forOAuth(assertionRule)),
  }),
  "sasl.oauthbearer.assertion.claim.sub": string(null, {
    doc: 'Subject ("sub") claim of the assertion.',
    ...safeToIgnore(UNUSED.assertions),
  }),
  "sasl.oauthbearer.assertion.claim.exp.seconds": int(300, {
    doc: 'Lifetime of the assertion ("exp" claim), in seconds.',
    min: 0,
    max: 86_400,
    ...safeToIgnore(UNUSED.assertions),
  }),
  "sasl.oauthbearer.assertion.claim.nbf.seconds": int(60, {
    doc:
      'How long before its creation the assertion is valid ("nbf" claim), in seconds, to allow ' +
      "for clock skew.",
    min: 0,
    max: 3600,
    ...safeToIgnore(UNUSED.assertions),
  }),
  "sasl.oauthbearer.assertion.claim.jti.include": boolean(false, {
    doc: 'Whether each assertion includes a unique ID ("jti" claim).',
    ...safeToIgnore(UNUSED.assertions),
  }),
  "sasl.oauthbearer.expected.audience": list("", {
    doc: 'Accepted audiences. A token\'s "aud" claim must contain one of them. If empty, tokens ' +
      "that have an audience are rejected.",
  }),
  "sasl.oauthbearer.expected.issuer": string(null, {
    doc: 'Required value of a token\'s "iss" claim. Required with a JWKS, unless ' +
      "sasl.oauthbearer.allow.unverified.issuer is true.",
  }),
  "sasl.oauthbearer.clock.skew.seconds": int(30, {
    doc: "Allowed clock skew between the OAuth provider and the broker, in seconds.",
  }),
  "sasl.oauthbearer.scope.claim.name": string("scope", {
    doc: "Name of the claim that contains a token's scope.",
    ...safeToIgnore(UNUSED.scopes),
  }),
  "sasl.oauthbearer.sub.claim.name": string("sub", {
    doc: "Name of the claim that contains a token's subject.",
  }),
  "sasl.oauthbearer.jwks.endpoint.url": string(null, {
    doc: "URL of the provider's JSON Web Key Set (JWKS) for verifying token signatures, or a " +
      "file: URL.",
  }),
  "sasl.oauthbearer.jwks.endpoint.refresh.ms": long(3_600_000, {
    doc: "Interval between JWKS refreshes, in milliseconds.",
  }),
  "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms": long(100, {
    doc: "Initial backoff before retrying a failed JWKS request, in milliseconds. It doubles " +
      "after each failure.",
  }),
  "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": long(10_000, {
    doc: "Maximum backoff before retrying a failed JWKS request, in milliseconds.",
  }),
  "sasl.oauthbearer.allow.unverified.audience": boolean(false, {
    doc: "Whether tokens for any audience are accepted if no expected audience is set.",
  }),
  "sasl.oauthbearer.allow.unverified.issuer": boolean(false, {
    doc: "Whether tokens from any issuer are accepted if no expected issuer is set.",
  }),
} as const satisfies ConfigKeys;

/** Kafka declares this only for clients. A node uses it to obtain its own token. */
export const OAUTH_CLIENT_CONFIGS = {
  "sasl.oauthbearer.header.urlencode": boolean(false, {
    doc: "Whether the client ID and secret are URL-encoded for the token endpoint (RFC 6749).",
    internal: true,
    ifIgnored: "harmless",
  }),
} as const satisfies ConfigKeys;
