/** The supported cipher suites. All of them have forward secrecy and authenticated encryption. */

export interface CipherSuite {
  readonly version: "TLSv1.2" | "TLSv1.3";
  /** Its name in OpenSSL. */
  readonly openssl: string;
}

const tls13 = (
  name: string,
): [string, CipherSuite] => [name, { version: "TLSv1.3", openssl: name }];

const tls12 = (cipher: string, openssl: string): [string, CipherSuite][] =>
  ["ECDSA", "RSA"].map((key) => [
    `TLS_ECDHE_${key}_WITH_${cipher}`,
    { version: "TLSv1.2", openssl: `ECDHE-${key}-${openssl}` },
  ]);

/** By their IANA names, which Java uses, in the default order of preference. */
export const CIPHER_SUITES: ReadonlyMap<string, CipherSuite> = new Map([
  tls13("TLS_AES_256_GCM_SHA384"),
  tls13("TLS_CHACHA20_POLY1305_SHA256"),
  tls13("TLS_AES_128_GCM_SHA256"),
  ...tls12("AES_256_GCM_SHA384", "AES256-GCM-SHA384"),
  ...tls12("AES_128_GCM_SHA256", "AES128-GCM-SHA256"),
  ...tls12("CHACHA20_POLY1305_SHA256", "CHACHA20-POLY1305"),
]);
