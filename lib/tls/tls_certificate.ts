/** Parses the fields of an X.509 certificate that path validation needs (RFC 5280). */
import { constants, verify, X509Certificate } from "node:crypto";
import { DerTag, type DerValue, derValues, objectId } from "../crypto/der.ts";

interface SignatureAlgorithm {
  /** Null if the algorithm has no separate hash. */
  readonly hash: string | null;
  readonly isPss: boolean;
}

export interface Certificate {
  readonly der: Uint8Array;
  readonly x509: X509Certificate;
  readonly isVersion3: boolean;
  /** The encoded names, in hex. */
  readonly issuer: string;
  readonly subject: string;
  /** The part that is signed, and the signature. */
  readonly signed: Uint8Array;
  readonly signature: Uint8Array;
  /** Null if the algorithm is weak or unknown. */
  readonly algorithm: SignatureAlgorithm | null;
  readonly isCa: boolean;
  /** How many intermediate CAs may follow it. */
  readonly pathLength: number;
  /** The first byte of the key usage bits; null if the use of the key is not restricted. */
  readonly keyUsage: number | null;
  /** The extended key usages; null if they are not restricted. */
  readonly purposes: readonly string[] | null;
  readonly hasNameConstraints: boolean;
  readonly hasUnknownCriticalExtension: boolean;
  /** The subject alternative names. */
  readonly dnsNames: readonly string[];
  readonly addresses: readonly Uint8Array[];
  /** The most specific common name of the subject. */
  readonly commonName: string | null;
}

/** The only accepted encoding of version 3, in hex. */
const VERSION_3 = "a003020102";
const VERSION_TAG = 0xa0;
const EXTENSIONS_TAG = 0xa3;
const DNS_NAME_TAG = 0x82;
const ADDRESS_TAG = 0x87;
const PSS_HASH_TAG = 0xa0;

const COMMON_NAME = "2.5.4.3";
const RSA_PSS = "1.2.840.113549.1.1.10";

/** The hashes of RSA, ECDSA and Ed25519 signatures, then those in the parameters of RSA-PSS. */
const HASHES: ReadonlyMap<string, string | null> = new Map([
  ["1.2.840.113549.1.1.11", "sha256"],
  ["1.2.840.113549.1.1.12", "sha384"],
  ["1.2.840.113549.1.1.13", "sha512"],
  ["1.2.840.10045.4.3.2", "sha256"],
  ["1.2.840.10045.4.3.3", "sha384"],
  ["1.2.840.10045.4.3.4", "sha512"],
  ["1.3.101.112", null],
  ["2.16.840.1.101.3.4.2.1", "sha256"],
  ["2.16.840.1.101.3.4.2.2", "sha384"],
  ["2.16.840.1.101.3.4.2.3", "sha512"],
]);

const Extension = {
  KEY_USAGE: "2.5.29.15",
  ALT_NAMES: "2.5.29.17",
  BASIC_CONSTRAINTS: "2.5.29.19",
  NAME_CONSTRAINTS: "2.5.29.30",
  POLICIES: "2.5.29.32",
  EXTENDED_KEY_USAGE: "2.5.29.37",
} as const;

const KNOWN_EXTENSIONS: readonly string[] = Object.values(Extension);

function parseExtensions(fields: readonly DerValue[]) {
  const field = fields.find(({ tag }) => tag === EXTENSIONS_TAG);
  const all = field === undefined ? [] : derValues(derValues(field.content)[0].content);
  return all.map(({ content }) => {
    const parts = derValues(content);
    const isCritical = parts[1].tag === DerTag.BOOLEAN && parts[1].content[0] !== 0;
    return { id: objectId(parts[0].content), isCritical, value: parts.at(-1)!.content };
  });
}

function parseAlgorithm({ content }: DerValue): SignatureAlgorithm | null {
  const [id, parameters] = derValues(content);
  if (objectId(id.content) !== RSA_PSS) {
    const hash = HASHES.get(objectId(id.content));
    return hash === undefined ? null : { hash, isPss: false };
  }
  const named = derValues(parameters.content).find(({ tag }) => tag === PSS_HASH_TAG);
  const hash = named && parseAlgorithm(derValues(named.content)[0])?.hash;
  return hash ? { hash, isPss: true } : null;
}

const textOf = ({ content }: DerValue) => new TextDecoder().decode(content);

function commonNameOf(subject: DerValue): string | null {
  const found = derValues(subject.content).flatMap((set) => derValues(set.content))
    .map(({ content }) => derValues(content))
    .findLast(([type]) => objectId(type.content) === COMMON_NAME);
  return found === undefined ? null : textOf(found[1]);
}

function readIssuerAndSubject(fields: readonly DerValue[]) {
  const [, , issuer, , subject] = fields.slice(fields[0].tag === VERSION_TAG ? 1 : 0);
  return { issuer, subject };
}

/** The encoded subject, without parsing the rest. Throws if `der` is not a certificate. */
export function readSubject(der: Uint8Array): Uint8Array {
  const [signed] = derValues(derValues(der)[0].content);
  return readIssuerAndSubject(derValues(signed.content)).subject.encoded;
}

/** Throws `SyntaxError` if `der` is not a certificate. */
export function parseCertificate(der: Uint8Array): Certificate {
  try {
    return readCertificate(der);
  } catch (cause) {
    // A missing element fails wherever it is used, and the runtime's parser has other errors.
    if (cause instanceof SyntaxError) throw cause;
    throw new SyntaxError("it is not a valid X.509 certificate", { cause });
  }
}

function readCertificate(der: Uint8Array): Certificate {
  const [signed, algorithm, signature] = derValues(derValues(der)[0].content);
  const fields = derValues(signed.content);
  const { issuer, subject } = readIssuerAndSubject(fields);
  const extensions = parseExtensions(fields);
  const valueOf = (id: string) => {
    const found = extensions.find((each) => each.id === id);
    return found && derValues(found.value)[0].content;
  };
  const list = (id: string) => valueOf(id) && derValues(valueOf(id)!);
  const altNames = list(Extension.ALT_NAMES) ?? [];
  const constraints = list(Extension.BASIC_CONSTRAINTS) ?? [];
  const pathLength = constraints.find(({ tag }) => tag === DerTag.INTEGER);
  const keyUsage = valueOf(Extension.KEY_USAGE);
  return {
    der,
    x509: new X509Certificate(der),
    isVersion3: fields[0].encoded.toHex() === VERSION_3,
    issuer: issuer.encoded.toHex(),
    subject: subject.encoded.toHex(),
    signed: signed.encoded,
    signature: signature.content.subarray(1),
    algorithm: parseAlgorithm(algorithm),
    isCa: constraints[0]?.tag === DerTag.BOOLEAN && constraints[0].content[0] !== 0,
    pathLength: pathLength === undefined ? Infinity : parseInt(pathLength.content.toHex(), 16),
    keyUsage: keyUsage === undefined ? null : keyUsage[1] ?? 0,
    purposes: list(Extension.EXTENDED_KEY_USAGE)?.map(({ content }) => objectId(content)) ?? null,
    hasNameConstraints: valueOf(Extension.NAME_CONSTRAINTS) !== undefined,
    hasUnknownCriticalExtension: extensions.some(({ id, isCritical }) =>
      isCritical && !KNOWN_EXTENSIONS.includes(id)
    ),
    dnsNames: altNames.filter(({ tag }) => tag === DNS_NAME_TAG).map(textOf),
    addresses: altNames.filter(({ tag }) => tag === ADDRESS_TAG).map(({ content }) => content),
    commonName: commonNameOf(subject),
  };
}

/** Whether `issuer` signed the certificate with a strong algorithm. */
export function isSignedBy(
  { algorithm, signed, signature }: Certificate,
  issuer: Certificate,
): boolean {
  if (algorithm === null) return false;
  try {
    const key = issuer.x509.publicKey;
    const pss = {
      key,
      padding: constants.RSA_PKCS1_PSS_PADDING,
      saltLength: Number(algorithm.hash?.slice(3)) / 8,
    };
    return verify(algorithm.hash, signed, algorithm.isPss ? pss : key, signature);
  } catch {
    // The issuer's key type does not match the signature algorithm.
    return false;
  }
}

/** The certificates in a PEM text, as DER. */
export const decodePemCertificates = (pem: string): Uint8Array[] =>
  [...pem.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)-----END/g)]
    .map(([, base64]) => Uint8Array.fromBase64(base64));
