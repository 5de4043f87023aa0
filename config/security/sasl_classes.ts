/** The Java classes of Kafka and Strimzi that SASL settings may name, because their behavior is built in. */

const KAFKA = "org.apache.kafka.common.security";
const OAUTH = `${KAFKA}.oauthbearer`;
const STRIMZI = "io.strimzi.kafka.oauth";

export const JWKS_VALIDATOR = `${OAUTH}.OAuthBearerValidatorCallbackHandler`;
export const UNSECURED_VALIDATOR =
  `${OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler`;
export const STRIMZI_VALIDATOR = `${STRIMZI}.server.JaasServerOauthValidatorCallbackHandler`;
export const STRIMZI_OVER_PLAIN =
  `${STRIMZI}.server.plain.JaasServerOauthOverPlainValidatorCallbackHandler`;

const SCRAM_HANDLERS = [`${KAFKA}.scram.internals.ScramServerCallbackHandler`];

/** Values of `sasl.server.callback.handler.class`, by mechanism. Kafka 3 had a `secured` package. */
export const SERVER_HANDLERS: Readonly<Record<string, readonly string[]>> = {
  "GSSAPI": [`${KAFKA}.authenticator.SaslServerCallbackHandler`],
  "PLAIN": [`${KAFKA}.plain.internals.PlainServerCallbackHandler`],
  "SCRAM-SHA-256": SCRAM_HANDLERS,
  "SCRAM-SHA-512": SCRAM_HANDLERS,
  "OAUTHBEARER": [
    JWKS_VALIDATOR,
    `${OAUTH}.secured.OAuthBearerValidatorCallbackHandler`,
    UNSECURED_VALIDATOR,
    STRIMZI_VALIDATOR,
  ],
};

export const TOKEN_ENDPOINT_LOGINS: readonly string[] = [
  `${OAUTH}.OAuthBearerLoginCallbackHandler`,
  `${OAUTH}.secured.OAuthBearerLoginCallbackHandler`,
];
export const STRIMZI_LOGIN = `${STRIMZI}.client.JaasClientOauthLoginCallbackHandler`;

/** Values of `sasl.login.callback.handler.class`. */
export const LOGIN_HANDLERS: readonly string[] = [
  ...TOKEN_ENDPOINT_LOGINS,
  STRIMZI_LOGIN,
  `${OAUTH}.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler`,
  `${KAFKA}.authenticator.AbstractLogin$DefaultLoginCallbackHandler`,
];

/** Values of `sasl.client.callback.handler.class`. */
export const CLIENT_HANDLERS: readonly string[] = [
  `${KAFKA}.authenticator.SaslClientCallbackHandler`,
  `${KAFKA}.kerberos.KerberosClientCallbackHandler`,
  `${OAUTH}.internals.OAuthBearerSaslClientCallbackHandler`,
];

/** Values of `sasl.login.class`. */
export const LOGIN_CLASSES: readonly string[] = [
  `${KAFKA}.authenticator.DefaultLogin`,
  `${KAFKA}.kerberos.KerberosLogin`,
  `${OAUTH}.internals.OAuthBearerRefreshingLogin`,
];

export const DEFAULT_JWT_VALIDATOR = `${OAUTH}.DefaultJwtValidator`;

/** Values of `sasl.oauthbearer.jwt.validator.class`. A listener always verifies signatures with these. */
export const JWT_VALIDATORS: readonly string[] = [
  DEFAULT_JWT_VALIDATOR,
  `${OAUTH}.BrokerJwtValidator`,
];

/** Checks only the format of a token, which is enough for a client. */
export const CLIENT_JWT_VALIDATOR = `${OAUTH}.ClientJwtValidator`;

export const DEFAULT_JWT_RETRIEVER = `${OAUTH}.DefaultJwtRetriever`;

/** Values of `sasl.oauthbearer.jwt.retriever.class`. */
export const JWT_RETRIEVERS: readonly string[] = [
  DEFAULT_JWT_RETRIEVER,
  `${OAUTH}.ClientCredentialsJwtRetriever`,
  `${OAUTH}.FileJwtRetriever`,
];

const SCRAM_MODULES = [`${KAFKA}.scram.ScramLoginModule`];

/** JAAS login modules, by mechanism. */
export const LOGIN_MODULES: Readonly<Record<string, readonly string[]>> = {
  "GSSAPI": [
    "com.sun.security.auth.module.Krb5LoginModule",
    "com.ibm.security.auth.module.Krb5LoginModule",
  ],
  "PLAIN": [`${KAFKA}.plain.PlainLoginModule`],
  "SCRAM-SHA-256": SCRAM_MODULES,
  "SCRAM-SHA-512": SCRAM_MODULES,
  "OAUTHBEARER": [`${OAUTH}.OAuthBearerLoginModule`],
};
