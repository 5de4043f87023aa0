/** Broker configs for SASL, including Kerberos and credential refresh. */
import {
  className,
  type ConfigKeys,
  double,
  int,
  list,
  long,
  onlyBuiltIn,
  password,
  safeToIgnore,
  securityRelevant,
  type SecurityRule,
  short,
  string,
  UNUSED,
} from "../define.ts";
import {
  CLIENT_HANDLERS,
  LOGIN_CLASSES,
  LOGIN_HANDLERS,
  SERVER_HANDLERS,
  STRIMZI_OVER_PLAIN,
} from "../security/sasl_classes.ts";

const USE_JAAS = "it would not provide the credentials. Remove the key, and set them in " +
  "sasl.jaas.config";

const builtInServerHandler = onlyBuiltIn(
  Object.values(SERVER_HANDLERS).flat(),
  "its checks would be skipped. Remove the key, and use SCRAM, PLAIN users or a JWKS",
);

const serverHandlerRule: SecurityRule = (value, scope) => {
  if (scope.isClient) return null;
  return value === STRIMZI_OVER_PLAIN
    ? "OAuth over PLAIN is not supported; disable PLAIN on this listener, and use OAUTHBEARER"
    : builtInServerHandler(value, scope);
};

export const SECURITY_SASL_CONFIGS = {
  "sasl.enabled.mechanisms": list("GSSAPI", {
    doc: "SASL mechanisms that clients can use to authenticate.",
    update: "per-broker",
  }),
  "sasl.mechanism.inter.broker.protocol": string("GSSAPI", {
    doc: "SASL mechanism for connections between brokers.",
    update: "per-broker",
  }),
  "sasl.mechanism.controller.protocol": string("GSSAPI", {
    doc: "SASL mechanism for connections to controllers.",
  }),
  "sasl.jaas.config": password(null, {
    doc: "JAAS login module and options for a SASL mechanism. Set it with the prefix " +
      "listener.name.<name>.<mechanism>.",
    update: "per-broker",
  }),
  "sasl.server.max.receive.size": int(524_288, {
    doc: "Maximum size of a request before SASL authentication completes, in bytes.",
  }),
  "connection.failed.authentication.delay.ms": int(100, {
    doc:
      "Delay before closing a connection after failed authentication, in milliseconds. Must be " +
      "less than connections.max.idle.ms.",
    min: 0,
  }),
  "connections.max.reauth.ms": long(0, {
    doc: "Maximum lifetime of a SASL session before the client must re-authenticate, in " +
      "milliseconds; 0 means no limit.",
  }),
  "sasl.kerberos.service.name": string(null, {
    doc: "Kerberos service name of the brokers. Defaults to serviceName in the JAAS config.",
    update: "per-broker",
  }),
  "sasl.kerberos.principal.to.local.rules": list("DEFAULT", {
    doc: "Rules that map Kerberos principals to user names. The first matching rule applies. " +
      "DEFAULT uses the first component of a principal in the default realm.",
    update: "per-broker",
  }),
  "sasl.kerberos.kinit.cmd": string("/usr/bin/kinit", {
    doc: "Path of the Kerberos kinit command.",
    isPath: true,
    update: "per-broker",
    ...safeToIgnore(UNUSED.tickets),
  }),
  "sasl.kerberos.min.time.before.relogin": long(60_000, {
    doc: "Minimum time between Kerberos ticket renewals, in milliseconds.",
    update: "per-broker",
    ...safeToIgnore(UNUSED.tickets),
  }),
  "sasl.kerberos.ticket.renew.jitter": double("0.05", {
    doc: "Random jitter added to the Kerberos ticket renewal time, as a fraction.",
    update: "per-broker",
    ...safeToIgnore(UNUSED.tickets),
  }),
  "sasl.kerberos.ticket.renew.window.factor": double("0.8", {
    doc: "Fraction of a Kerberos ticket's lifetime after which it is renewed.",
    update: "per-broker",
    ...safeToIgnore(UNUSED.tickets),
  }),
  "sasl.client.callback.handler.class": className(null, {
    doc: "Java class of the SASL client callback handler, which supplies credentials.",
    ...securityRelevant(UNUSED.jvm, onlyBuiltIn(CLIENT_HANDLERS, USE_JAAS)),
  }),
  "sasl.server.callback.handler.class": className(null, {
    doc:
      "Java class of the SASL server callback handler, which verifies credentials. Set it with " +
      "the prefix listener.name.<name>.<mechanism>. Only Kafka's own handlers and Strimzi's " +
      "JaasServerOauthValidatorCallbackHandler are accepted.",
    ifIgnored: serverHandlerRule,
  }),
  "sasl.login.callback.handler.class": className(null, {
    doc: "Java class of the SASL login callback handler, which supplies credentials. Set it with " +
      "the prefix listener.name.<name>.<mechanism>. Only Kafka's own handlers and Strimzi's " +
      "JaasClientOauthLoginCallbackHandler are accepted.",
    ifIgnored: onlyBuiltIn(LOGIN_HANDLERS, USE_JAAS),
  }),
  "sasl.login.class": className(null, {
    doc: "Java class that implements Kafka's Login interface. Set it with the prefix " +
      "listener.name.<name>.<mechanism>.",
    ...securityRelevant(UNUSED.jvm, onlyBuiltIn(LOGIN_CLASSES, USE_JAAS)),
  }),
  "sasl.login.connect.timeout.ms": int(null, {
    doc: "Time for connecting to the OAuth provider, in milliseconds. It is added to " +
      "sasl.login.read.timeout.ms.",
    ifIgnored: "harmless",
  }),
  "sasl.login.read.timeout.ms": int(null, {
    doc: "Timeout for a token or JWKS request to the OAuth provider, in milliseconds. Together " +
      "with sasl.login.connect.timeout.ms, it is at least 10 seconds and at most 10 minutes.",
    ifIgnored: "harmless",
  }),
  "sasl.login.refresh.window.factor": double("0.8", {
    doc: "Fraction of an OAuth token's lifetime after which it is refreshed, from 0.5 to 1.",
    update: "per-broker",
    ...safeToIgnore(UNUSED.tokenRenewal),
  }),
  "sasl.login.refresh.window.jitter": double("0.05", {
    doc: "Maximum random jitter added to the OAuth token refresh time, as a fraction of the " +
      "token's lifetime from 0 to 0.25.",
    update: "per-broker",
    ...safeToIgnore(UNUSED.tokenRenewal),
  }),
  "sasl.login.refresh.min.period.seconds": short(60, {
    doc: "Minimum time between OAuth token refreshes, in seconds (at most 900).",
    update: "per-broker",
    ...safeToIgnore(UNUSED.tokenRenewal),
  }),
  "sasl.login.refresh.buffer.seconds": short(300, {
    doc: "Minimum time before expiry at which an OAuth token is refreshed, in seconds (at most " +
      "3600).",
    update: "per-broker",
    ...safeToIgnore(UNUSED.tokenRenewal),
  }),
  "sasl.login.retry.backoff.ms": long(100, {
    doc: "Initial backoff before retrying a failed OAuth token request, in milliseconds. It " +
      "doubles after each failure.",
    ...safeToIgnore(UNUSED.tokenRenewal),
  }),
  "sasl.login.retry.backoff.max.ms": long(10_000, {
    doc: "Maximum backoff before retrying a failed OAuth token request, in milliseconds.",
    ...safeToIgnore(UNUSED.tokenRenewal),
  }),
} as const satisfies ConfigKeys;
