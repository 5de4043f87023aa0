/**
 * Validates a certificate path as a second check after the runtime's, which has gaps (ADR 15).
 * Name constraints are left to the runtime.
 */
import { bytesEqual } from "../bytes.ts";
import { type Certificate, isSignedBy } from "./tls_certificate.ts";
import { hostProblem, usesCommonName } from "./tls_host_names.ts";

type Purpose = "server" | "client";

export interface Expectations {
  readonly purpose: Purpose;
  /** The host that the certificate must be valid for; null for any. */
  readonly host: string | null;
  readonly nowMs: number;
}

const PURPOSES: Readonly<Record<Purpose, string>> = {
  server: "1.3.6.1.5.5.7.3.1",
  client: "1.3.6.1.5.5.7.3.2",
};

const KeyUsage = { SIGN: 0x80, ENCIPHER: 0x20, AGREE: 0x08, SIGN_CERTIFICATES: 0x04 } as const;

/** A peer's certificate needs at least one of these key usages, as in OpenSSL. */
const PEER_USAGES: Readonly<Record<Purpose, number>> = {
  server: KeyUsage.SIGN | KeyUsage.ENCIPHER | KeyUsage.AGREE,
  client: KeyUsage.SIGN | KeyUsage.AGREE,
};

/** Bounds the work for a chain in which many certificates have the same name. */
const SIGNATURE_CHECKS_MAX = 32;

const nameOf = ({ x509 }: Certificate) => (x509.subject ?? "").replaceAll("\n", ",");

class PathSearch {
  private checksLeft = SIGNATURE_CHECKS_MAX;

  constructor(
    private readonly intermediates: readonly Certificate[],
    private readonly trusted: readonly Certificate[],
    private readonly expected: Expectations,
  ) {}

  /** Returns null if `path`, which starts with the peer's certificate, leads to a trusted one. */
  problem(path: readonly Certificate[]): string | null {
    const last = path.at(-1)!;
    const invalid = this.validityProblem(last);
    if (invalid !== null) return invalid;
    if (this.trusted.some(({ der }) => bytesEqual(der, last.der))) return null;
    if (last.algorithm === null) {
      return `${nameOf(last)} is signed with a weak or unknown algorithm; use SHA-256`;
    }
    let first: string | null = null;
    for (const issuer of [...this.trusted, ...this.intermediates]) {
      if (issuer.subject !== last.issuer || path.includes(issuer)) continue;
      if (this.checksLeft-- <= 0) return "the chain has too many possible issuers";
      if (!isSignedBy(last, issuer)) continue;
      const problem = this.issuerProblem(issuer, path) ?? this.problem([...path, issuer]);
      if (problem === null) return null;
      first ??= problem;
    }
    return first ?? `no trusted CA has signed ${nameOf(last)}; add its CA to the truststore`;
  }

  private validityProblem(certificate: Certificate): string | null {
    const { x509: { validFrom, validTo }, purposes } = certificate;
    const { purpose, nowMs } = this.expected;
    const name = nameOf(certificate);
    if (!(Date.parse(validFrom) <= nowMs)) return `${name} is not valid before ${validFrom}`;
    if (!(nowMs <= Date.parse(validTo))) return `${name} has expired on ${validTo}`;
    if (certificate.hasUnknownCriticalExtension) return `${name} has an unknown critical extension`;
    if (purposes === null || purposes.includes(PURPOSES[purpose])) return null;
    return `the extended key usage of ${name} lacks ${purpose}Auth`;
  }

  private issuerProblem(issuer: Certificate, path: readonly Certificate[]): string | null {
    const name = nameOf(issuer);
    const isVersion1Root = !issuer.isVersion3 && issuer.subject === issuer.issuer &&
      this.trusted.includes(issuer);
    if (!issuer.isCa && !isVersion1Root) return `its issuer ${name} is not a CA`;
    if (issuer.keyUsage !== null && (issuer.keyUsage & KeyUsage.SIGN_CERTIFICATES) === 0) {
      return `the key usage of ${name} lacks keyCertSign`;
    }
    const below = path.slice(1).filter((each) => each.subject !== each.issuer);
    if (below.length > issuer.pathLength) return `the path length limit of ${name} is exceeded`;
    const { host } = this.expected;
    // The runtime applies name constraints to alternative names only.
    if (issuer.hasNameConstraints && host !== null && usesCommonName(path[0], host)) {
      return `${name} has name constraints, so the certificate needs a DNS alternative name`;
    }
    return null;
  }
}

/** Returns why `chain`, the peer's certificate first, is invalid; null if it is valid. */
export function chainProblem(
  [leaf, ...intermediates]: readonly Certificate[],
  trusted: readonly Certificate[],
  expected: Expectations,
): string | null {
  const { purpose, host } = expected;
  if (leaf.keyUsage !== null && (leaf.keyUsage & PEER_USAGES[purpose]) === 0) {
    return `the key usage of ${nameOf(leaf)} lacks digitalSignature`;
  }
  return new PathSearch(intermediates, trusted, expected).problem([leaf]) ??
    (host === null ? null : hostProblem(leaf, host));
}
