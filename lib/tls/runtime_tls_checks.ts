/** Checks that must follow a `node:tls` handshake, before any data is exchanged (ADR 15). */
import type { TLSSocket } from "node:tls";
import { bytesEqual } from "../bytes.ts";
import { type Certificate, decodePemCertificates, parseCertificate } from "./tls_certificate.ts";
import { chainProblem, type Expectations } from "./tls_chain.ts";
import { TlsError, type TlsPolicy } from "./tls_settings.ts";

/** The most certificates that a peer may present; the same as in Java. */
const CHAIN_LENGTH_MAX = 10;

/** How many parsed truststores are cached. */
const TRUSTSTORES_MAX = 16;

const truststores = new Map<string, readonly Certificate[]>();

function parseTruststore(pem: string): readonly Certificate[] {
  let parsed = truststores.get(pem);
  if (parsed === undefined) {
    if (truststores.size === TRUSTSTORES_MAX) truststores.clear();
    truststores.set(pem, parsed = decodePemCertificates(pem).map(parseCertificate));
  }
  return parsed;
}

export function policyOptions(policy: Partial<TlsPolicy>) {
  const { minVersion = "TLSv1.2", maxVersion = "TLSv1.3" } = policy;
  return { minVersion, maxVersion };
}

/** The runtime ignores its option `ciphers`. Throws `TlsError` if it chose a suite that is not allowed. */
export function checkCipherSuite(tls: TLSSocket, { cipherSuites }: Partial<TlsPolicy>): void {
  if (cipherSuites === undefined) return;
  const { standardName } = tls.getCipher();
  if (cipherSuites.includes(standardName)) return;
  throw new TlsError(
    `the negotiated cipher suite ${standardName} is not allowed; ` +
      "install OpenSSL 3 (libssl), which negotiates only the configured suites",
  );
}

/** The part of the runtime's socket that has the chain. The public API omits certificates. */
interface WithHandle {
  readonly _handle: {
    getPeerCertificateChain(): { readonly certificates: readonly Uint8Array[] } | null;
  };
}

/** Returns the peer's certificate chain as DER, leaf first. */
export function peerChain(tls: TLSSocket): Uint8Array[] {
  const chain = (tls as unknown as WithHandle)._handle.getPeerCertificateChain();
  return chain?.certificates.map((der) => new Uint8Array(der)) ?? [];
}

/**
 * If a chain has a certificate older than version 3, the runtime skips its checks. For the peer's
 * own certificate that includes the proof that the peer has the key. A trusted old root is harmless
 * unless there are name constraints, which only the runtime checks.
 */
function dependsOnVersion1(
  chain: readonly Certificate[],
  trusted: readonly Certificate[],
): boolean {
  const old = chain.filter(({ isVersion3 }) => !isVersion3);
  if (old.length === 0) return false;
  return old[0] === chain[0] ||
    old.some(({ der }) => !trusted.some((each) => bytesEqual(each.der, der))) ||
    [...chain, ...trusted].some(({ hasNameConstraints }) => hasNameConstraints);
}

/** Returns why the peer is not trusted; null if both the runtime and `chainProblem` accept it. */
export function certificateProblem(
  tls: TLSSocket,
  presented: readonly Uint8Array[],
  authorities: string,
  expected: Expectations,
): string | null {
  if (presented.length === 0) return "no certificate was presented";
  if (presented.length > CHAIN_LENGTH_MAX) return `its chain is longer than ${CHAIN_LENGTH_MAX}`;
  try {
    const chain = presented.map(parseCertificate);
    const trusted = parseTruststore(authorities);
    if (dependsOnVersion1(chain, trusted)) {
      return "X.509 version 1 certificates can be verified only with OpenSSL 3; install libssl, " +
        "or reissue the certificate with a subjectAltName extension, which makes it version 3";
    }
    return chainProblem(chain, trusted, expected) ??
      (tls.authorized ? null : `the runtime reports ${tls.authorizationError}`);
  } catch (error) {
    return `it cannot be verified: ${(error as Error).message}`;
  }
}
