/** Broker configs for TLS. */
import {
  boolean,
  className,
  type ConfigKeys,
  list,
  onlyBuiltIn,
  password,
  safeToIgnore,
  securityRelevant,
  type SecurityRule,
  string,
  UNUSED,
} from "../define.ts";

/** Rejects all but Java's standard implementations, whose behavior is built in. */
const standardOnlyRule = (names: readonly string[], risk: string): SecurityRule => (value) =>
  names.some((name) => name.toLowerCase() === value.toLowerCase())
    ? null
    : `Takhin does not support ${value}, so ${risk}. Remove the key to use the built-in TLS`;

export const SECURITY_SSL_CONFIGS = {
  "ssl.protocol": string("TLSv1.3", {
    doc:
      "Protocol of the SSLContext in Apache Kafka. In Takhin, use ssl.enabled.protocols instead.",
    update: "per-broker",
    ...safeToIgnore("ssl.enabled.protocols determines the TLS versions."),
  }),
  "ssl.enabled.protocols": list("TLSv1.2,TLSv1.3", {
    doc:
      "Enabled TLS versions. Takhin supports TLSv1.2 and TLSv1.3, and enables both if the list " +
      "is empty.",
    update: "per-broker",
  }),
  "ssl.cipher.suites": list("", {
    doc: "Enabled cipher suites. If empty, all supported suites are enabled: the TLS 1.3 " +
      "suites, and ECDHE with AES-GCM or ChaCha20.",
    update: "per-broker",
  }),
  "ssl.client.auth": string("none", {
    doc:
      "Whether a client certificate (mutual TLS) is mandatory (required), optional (requested) " +
      "or not requested (none). A change requires a restart.",
    in: ["required", "requested", "none"],
    update: "per-broker",
  }),
  "ssl.endpoint.identification.algorithm": string("https", {
    doc: 'Host name verification for outgoing TLS connections: "https" checks the server\'s ' +
      "certificate against its host name, and an empty value disables the check.",
    update: "per-broker",
  }),
  "ssl.keystore.type": string("JKS", {
    doc: "Format of the keystore: JKS, PKCS12 or PEM. Takhin detects the actual format from the " +
      "file.",
    update: "per-broker",
  }),
  "ssl.keystore.location": string(null, {
    doc: "Path of the keystore file, which contains the node's private key and certificate " +
      "chain, or of a directory with the PEM files tls.key and tls.crt.",
    isPath: true,
    update: "per-broker",
  }),
  "ssl.keystore.password": password(null, {
    doc: "Password of the keystore file. Not used for PEM files.",
    update: "per-broker",
  }),
  "ssl.keystore.key": password(null, {
    doc: "Private key in PEM format (PKCS #8), as an alternative to a keystore file.",
    update: "per-broker",
  }),
  "ssl.keystore.certificate.chain": password(null, {
    doc: "Certificate chain in PEM format, as an alternative to a keystore file.",
    update: "per-broker",
  }),
  "ssl.key.password": password(null, {
    doc: "Password of the private key in the keystore or in ssl.keystore.key.",
    update: "per-broker",
  }),
  "ssl.truststore.type": string("JKS", {
    doc: "Format of the truststore: JKS, PKCS12 or PEM. Takhin detects the actual format from " +
      "the file.",
    update: "per-broker",
  }),
  "ssl.truststore.location": string(null, {
    doc: "Path of the truststore file, which contains the trusted certificates.",
    isPath: true,
    update: "per-broker",
  }),
  "ssl.truststore.password": password(null, {
    doc: "Password of the truststore file. If unset, the file's integrity is not checked.",
    update: "per-broker",
  }),
  "ssl.truststore.certificates": password(null, {
    doc: "Trusted certificates in PEM format, as an alternative to a truststore file.",
    update: "per-broker",
  }),
  "ssl.principal.mapping.rules": string("DEFAULT", {
    doc:
      "Rules that map the distinguished name of a client certificate to a user name. The first " +
      "matching rule applies. DEFAULT uses the full distinguished name.",
  }),
  "ssl.allow.dn.changes": boolean(false, {
    doc: "Whether a dynamic keystore update can change the certificate's distinguished name.",
    ...safeToIgnore(UNUSED.certificates),
  }),
  "ssl.allow.san.changes": boolean(false, {
    doc:
      "Whether a dynamic keystore update can change the certificate's subject alternative names.",
    ...safeToIgnore(UNUSED.certificates),
  }),
  "ssl.engine.factory.class": className(null, {
    doc: "Java class that implements Kafka's SslEngineFactory.",
    update: "per-broker",
    ...securityRelevant(
      UNUSED.jvm,
      onlyBuiltIn(
        ["org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"],
        "its keys and certificate checks would not apply. Remove the key, and set ssl.keystore.* and ssl.truststore.*",
      ),
    ),
  }),
  "ssl.keymanager.algorithm": string("SunX509", {
    doc: "Algorithm of the Java key manager in Apache Kafka.",
    update: "per-broker",
    ...securityRelevant(
      UNUSED.jvm,
      standardOnlyRule(
        ["SunX509", "NewSunX509", "PKIX", "X509", "IbmX509"],
        "its keys would not be used",
      ),
    ),
  }),
  "ssl.trustmanager.algorithm": string("PKIX", {
    doc: "Algorithm of the Java trust manager in Apache Kafka.",
    update: "per-broker",
    ...securityRelevant(
      UNUSED.jvm,
      standardOnlyRule(
        ["PKIX", "SunPKIX", "SunX509", "X509", "X.509", "IbmPKIX", "IbmX509"],
        "its certificate checks would not apply",
      ),
    ),
  }),
  "ssl.provider": string(null, {
    doc: "Java security provider for TLS in Apache Kafka. Takhin always uses its built-in TLS.",
    update: "per-broker",
    ...securityRelevant(
      UNUSED.jvm,
      standardOnlyRule(
        ["SunJSSE", "IBMJSSE2", "Conscrypt"],
        "its restrictions, such as FIPS mode, would not apply",
      ),
    ),
  }),
  "ssl.secure.random.implementation": string(null, {
    doc: "Java SecureRandom implementation for TLS in Apache Kafka.",
    update: "per-broker",
    ...safeToIgnore("TLS uses a random number generator that the operating system seeds."),
  }),
} as const satisfies ConfigKeys;
