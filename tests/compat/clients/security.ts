/** Translates TLS and SASL settings into each client's configuration. */
import { ClusterClient } from "../../../client/cluster.ts";
import { testdataPath } from "../../../lib/testing/testdata.ts";
import { clientFactory } from "../../../sdk/runtime/clients.ts";

const CA_FILE = testdataPath("tls/ca.crt");
/** The client's private key and certificate. */
const CLIENT_PEM_FILE = testdataPath("tls/alice.pem");

export interface ClientSecurity {
  readonly protocol: "SSL" | "SASL_PLAINTEXT" | "SASL_SSL";
  /** SASL credentials. If absent, the client authenticates with its certificate. */
  readonly sasl?: {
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

/** TLS with a password, which all clients support. */
export interface PasswordSecurity extends ClientSecurity {
  readonly protocol: "SASL_SSL";
  readonly sasl: NonNullable<ClientSecurity["sasl"]> & { readonly mechanism: "SCRAM-SHA-512" };
}

type Settings = Readonly<Record<string, string>>;

const hasTls = ({ protocol }: ClientSecurity) => protocol !== "SASL_PLAINTEXT";

const hasToken = ({ sasl }: ClientSecurity) => sasl?.mechanism === "OAUTHBEARER";

/** Returns the environment that passes the settings to a program in clients/. */
export const asEnvironment = (settings: unknown) => ({
  COMPAT_CLIENT_SECURITY: JSON.stringify(settings),
});

export const javaEnvironment = (security: ClientSecurity): Settings => ({
  COMPAT_CLIENT_SECURITY: javaProperties(security),
});

export const librdkafkaEnvironment = (security: ClientSecurity): Settings =>
  asEnvironment(librdkafkaSettings(security));

/** Returns Takhin's own client, which the caller must close. */
export function takhinClient(
  bootstrapServers: string,
  security: PasswordSecurity | undefined,
  retryTimeoutMs?: number,
): ClusterClient {
  if (security === undefined) return new ClusterClient({ bootstrapServers, retryTimeoutMs });
  const { mechanism, user: username, password } = security.sasl;
  const tls = { ca: Deno.readTextFileSync(CA_FILE) };
  const options = { bootstrapServers, tls, sasl: { mechanism, username, password } };
  return clientFactory(options, "compat")({ retryTimeoutMs });
}

export function librdkafkaSettings(security: ClientSecurity): Settings {
  const { protocol, sasl } = security;
  return {
    "security.protocol": protocol,
    ...hasTls(security) ? { "ssl.ca.location": CA_FILE } : {},
    ...sasl === undefined
      ? { "ssl.certificate.location": CLIENT_PEM_FILE, "ssl.key.location": CLIENT_PEM_FILE }
      : {
        "sasl.mechanism": sasl.mechanism,
        "sasl.username": sasl.user,
        "sasl.password": sasl.password,
      },
    ...hasToken(security)
      ? {
        "enable.sasl.oauthbearer.unsecure.jwt": "true",
        "sasl.oauthbearer.config": `principal=${sasl!.user}`,
      }
      : {},
    // Disable kinit: the Kerberos library obtains tickets using the environment variables.
    ...sasl?.mechanism === "GSSAPI" ? { "sasl.kerberos.min.time.before.relogin": "0" } : {},
  };
}

const MODULES = "org.apache.kafka.common.security";

function loginModule({ mechanism, user, password }: NonNullable<ClientSecurity["sasl"]>): string {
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
  const { protocol, sasl } = security;
  const settings: Settings = {
    "security.protocol": protocol,
    ...hasTls(security) ? { "ssl.truststore.type": "PEM", "ssl.truststore.location": CA_FILE } : {},
    ...sasl === undefined
      ? { "ssl.keystore.type": "PEM", "ssl.keystore.location": CLIENT_PEM_FILE }
      : {
        "sasl.mechanism": sasl.mechanism,
        "sasl.jaas.config": `${loginModule(sasl)};`,
      },
  };
  return Object.entries(settings).map(([key, value]) => `${key}=${value}`).join("\n");
}

export function kafkaPythonSettings(security: ClientSecurity): Settings {
  const { protocol, sasl } = security;
  return {
    security_protocol: protocol,
    ...hasTls(security) ? { ssl_cafile: CA_FILE } : {},
    ...sasl === undefined ? { ssl_certfile: CLIENT_PEM_FILE, ssl_keyfile: CLIENT_PEM_FILE } : {
      sasl_mechanism: sasl.mechanism,
      sasl_plain_username: sasl.user,
      sasl_plain_password: sasl.password,
    },
  };
}

/** kafkajs takes the contents of certificates instead of paths. */
export function kafkajsSettings(security: ClientSecurity): unknown {
  const { sasl } = security;
  const keys = sasl === undefined ? Deno.readTextFileSync(CLIENT_PEM_FILE) : undefined;
  return {
    ssl: hasTls(security)
      ? { ca: Deno.readTextFileSync(CA_FILE), cert: keys, key: keys }
      : undefined,
    sasl: sasl === undefined ? undefined : {
      mechanism: sasl.mechanism.toLowerCase(),
      username: sasl.user,
      password: sasl.password,
    },
  };
}

export function franzGoSettings(security: ClientSecurity): Settings {
  const { sasl } = security;
  return {
    ...hasTls(security) ? { caFile: CA_FILE } : {},
    ...sasl === undefined ? { keyFile: CLIENT_PEM_FILE } : sasl,
  };
}
