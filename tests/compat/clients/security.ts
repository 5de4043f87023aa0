/** Translates TLS and SASL settings into each client's configuration. */
import { testdataPath } from "../../../lib/testing/testdata.ts";

const CA_FILE = testdataPath("tls/ca.crt");
/** The client's private key and certificate. */
const CLIENT_PEM_FILE = testdataPath("tls/alice.pem");

export interface ClientSecurity {
  readonly protocol: "SSL" | "SASL_PLAINTEXT" | "SASL_SSL";
  /** SASL credentials. If absent, the client authenticates with its certificate. */
  readonly login?: {
    readonly mechanism: "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512" | "OAUTHBEARER" | "GSSAPI";
    readonly user: string;
    /**
     * For OAUTHBEARER, an unsecured token (some clients create their own). For GSSAPI, a keytab
     * path.
     */
    readonly password: string;
  };
  /** Additional environment variables for the client process. */
  readonly environment?: Settings;
}

type Settings = Readonly<Record<string, string>>;

const hasTls = ({ protocol }: ClientSecurity) => protocol !== "SASL_PLAINTEXT";

const hasToken = ({ login }: ClientSecurity) => login?.mechanism === "OAUTHBEARER";

/** Returns the environment that passes the settings to a program in clients/. */
export const asEnvironment = (settings: unknown) => ({
  COMPAT_CLIENT_SECURITY: JSON.stringify(settings),
});

export function librdkafkaSettings(security: ClientSecurity): Settings {
  const { protocol, login } = security;
  return {
    "security.protocol": protocol,
    ...hasTls(security) ? { "ssl.ca.location": CA_FILE } : {},
    ...login === undefined
      ? { "ssl.certificate.location": CLIENT_PEM_FILE, "ssl.key.location": CLIENT_PEM_FILE }
      : {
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
    // Disable kinit: the Kerberos library obtains tickets using the environment variables.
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

/** Returns the properties file for Apache Kafka's Java client. */
export function javaProperties(security: ClientSecurity): string {
  const { protocol, login } = security;
  const settings: Settings = {
    "security.protocol": protocol,
    ...hasTls(security) ? { "ssl.truststore.type": "PEM", "ssl.truststore.location": CA_FILE } : {},
    ...login === undefined
      ? { "ssl.keystore.type": "PEM", "ssl.keystore.location": CLIENT_PEM_FILE }
      : {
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
    ...hasTls(security) ? { ssl_cafile: CA_FILE } : {},
    ...login === undefined ? { ssl_certfile: CLIENT_PEM_FILE, ssl_keyfile: CLIENT_PEM_FILE } : {
      sasl_mechanism: login.mechanism,
      sasl_plain_username: login.user,
      sasl_plain_password: login.password,
    },
  };
}

/** kafkajs takes the contents of certificates instead of paths. */
export function kafkajsSettings(security: ClientSecurity): unknown {
  const { login } = security;
  const keys = login === undefined ? Deno.readTextFileSync(CLIENT_PEM_FILE) : undefined;
  return {
    ssl: hasTls(security)
      ? { ca: Deno.readTextFileSync(CA_FILE), cert: keys, key: keys }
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
    ...hasTls(security) ? { caFile: CA_FILE } : {},
    ...login === undefined ? { keyFile: CLIENT_PEM_FILE } : login,
  };
}
