/** How a client gets in where TLS and logins are asked for, in the words of each client. */
import { testdataPath } from "../../../lib/testing/testdata.ts";

const AUTHORITY = testdataPath("tls/ca.crt");
/** Key and certificate of a client. */
const KEYS = testdataPath("tls/alice.pem");

export interface ClientSecurity {
  readonly protocol: "SSL" | "SASL_PLAINTEXT" | "SASL_SSL";
  /** With a certificate where there is none. */
  readonly login?: {
    readonly mechanism: "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512" | "OAUTHBEARER" | "GSSAPI";
    readonly user: string;
    /** For OAUTHBEARER an unsecured token, which some clients make themselves; for GSSAPI a keytab. */
    readonly password: string;
  };
  /** What else the client's process is told. */
  readonly environment?: Settings;
}

type Settings = Readonly<Record<string, string>>;

const hasTls = ({ protocol }: ClientSecurity) => protocol !== "SASL_PLAINTEXT";

const hasToken = ({ login }: ClientSecurity) => login?.mechanism === "OAUTHBEARER";

/** The environment in which the programs of clients/ run. */
export const asEnvironment = (settings: unknown) => ({
  COMPAT_CLIENT_SECURITY: JSON.stringify(settings),
});

/** For librdkafka. */
export function librdkafkaSettings(security: ClientSecurity): Settings {
  const { protocol, login } = security;
  return {
    "security.protocol": protocol,
    ...hasTls(security) ? { "ssl.ca.location": AUTHORITY } : {},
    ...login === undefined ? { "ssl.certificate.location": KEYS, "ssl.key.location": KEYS } : {
      "sasl.mechanism": login.mechanism,
      "sasl.username": login.user,
      "sasl.password": login.password,
    },
    ...hasToken(security)
      ? {
        "enable.sasl.oauthbearer.unsecure.jwt": "true",
        "sasl.oauthbearer.config": `principal=${login!.user}`,
      }
      : {},
    // No kinit: Kerberos gets tickets by the environment.
    ...login?.mechanism === "GSSAPI" ? { "sasl.kerberos.min.time.before.relogin": "0" } : {},
  };
}

const MODULES = "org.apache.kafka.common.security";

function loginModule({ mechanism, user, password }: NonNullable<ClientSecurity["login"]>): string {
  if (mechanism === "OAUTHBEARER") {
    const claim = `unsecuredLoginStringClaim_sub="${user}"`;
    return `${MODULES}.oauthbearer.OAuthBearerLoginModule required ${claim}`;
  }
  if (mechanism === "GSSAPI") {
    return "com.sun.security.auth.module.Krb5LoginModule required serviceName=kafka " +
      `useKeyTab=true keyTab="${password}" principal="${user}"`;
  }
  const name = mechanism === "PLAIN" ? "plain.Plain" : "scram.Scram";
  return `${MODULES}.${name}LoginModule required username="${user}" password="${password}"`;
}

/** For Apache Kafka's client: a line for each key. */
export function javaProperties(security: ClientSecurity): string {
  const { protocol, login } = security;
  const settings: Settings = {
    "security.protocol": protocol,
    ...hasTls(security)
      ? { "ssl.truststore.type": "PEM", "ssl.truststore.location": AUTHORITY }
      : {},
    ...login === undefined ? { "ssl.keystore.type": "PEM", "ssl.keystore.location": KEYS } : {
      "sasl.mechanism": login.mechanism,
      "sasl.jaas.config": `${loginModule(login)};`,
    },
  };
  return Object.entries(settings).map(([key, value]) => `${key}=${value}`).join("\n");
}

export function kafkaPythonSettings(security: ClientSecurity): Settings {
  const { protocol, login } = security;
  return {
    security_protocol: protocol,
    ...hasTls(security) ? { ssl_cafile: AUTHORITY } : {},
    ...login === undefined ? { ssl_certfile: KEYS, ssl_keyfile: KEYS } : {
      sasl_mechanism: login.mechanism,
      sasl_plain_username: login.user,
      sasl_plain_password: login.password,
    },
  };
}

/** For kafkajs, whose keys hold the text of certificates. */
export function kafkajsSettings(security: ClientSecurity): unknown {
  const { login } = security;
  const keys = login === undefined ? Deno.readTextFileSync(KEYS) : undefined;
  return {
    ssl: hasTls(security)
      ? { ca: Deno.readTextFileSync(AUTHORITY), cert: keys, key: keys }
      : undefined,
    sasl: login === undefined ? undefined : {
      mechanism: login.mechanism.toLowerCase(),
      username: login.user,
      password: login.password,
    },
  };
}

export function franzGoSettings(security: ClientSecurity): Settings {
  const { login } = security;
  return {
    ...hasTls(security) ? { authority: AUTHORITY } : {},
    ...login === undefined ? { keys: KEYS } : login,
  };
}
