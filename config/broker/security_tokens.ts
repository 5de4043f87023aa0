/** Broker configs for authorization, principals and delegation tokens. */
import {
  className,
  type ConfigKeys,
  long,
  onlyBuiltIn,
  password,
  securityRelevant,
  string,
  UNUSED,
} from "../define.ts";

/** It derives the same names as Kafka's default, and only attaches the token for Strimzi's authorizer. */
const STRIMZI_PRINCIPAL_BUILDER = "io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder";

export const SECURITY_TOKEN_CONFIGS = {
  "authorizer.class.name": string("", {
    doc: "Set to org.apache.kafka.metadata.authorizer.StandardAuthorizer to enable Takhin's " +
      "built-in ACL authorizer. If empty, ACLs are not enforced.",
  }),
  "principal.builder.class": className(
    "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
    {
      doc: "Java class that builds the principal of an authenticated client.",
      update: "per-broker",
      ...securityRelevant(
        UNUSED.jvm,
        onlyBuiltIn(
          [STRIMZI_PRINCIPAL_BUILDER],
          "ACLs would apply to the wrong principals. Remove the key, and map names with " +
            "ssl.principal.mapping.rules or sasl.kerberos.principal.to.local.rules",
        ),
      ),
    },
  ),
  "security.providers": string(null, {
    doc: "Java classes that create security providers.",
    ...securityRelevant(
      UNUSED.jvm,
      (_, { usesTls, mechanism }) =>
        usesTls || mechanism !== null
          ? "Takhin cannot load Java security providers; remove the key to use the built-in TLS and SASL"
          : null,
    ),
  }),
  "delegation.token.secret.key": password(null, {
    doc: "Secret for signing delegation tokens. It must be the same on all nodes. If unset " +
      "or empty, delegation tokens are disabled.",
  }),
  "delegation.token.max.lifetime.ms": long(604_800_000, {
    doc: "Maximum lifetime of a delegation token, beyond which it cannot be renewed, in " +
      "milliseconds.",
    min: 1,
  }),
  "delegation.token.expiry.time.ms": long(86_400_000, {
    doc: "How long a delegation token is valid before it must be renewed, in milliseconds.",
    min: 1,
  }),
  "delegation.token.expiry.check.interval.ms": long(3_600_000, {
    doc: "Interval between checks for expired delegation tokens, in milliseconds.",
    min: 1,
  }),
} as const satisfies ConfigKeys;
