/** Generates X.509 certificates for tests, including invalid ones that OpenSSL refuses to create. */
import { createPublicKey, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { derEncode as der, DerTag, toPem } from "../crypto/der.ts";

/** Encodes an object identifier from dotted notation. */
function oid(id: string): Uint8Array {
  const [first, second, ...others] = id.split(".").map(Number);
  const bytes = [first * 40 + second, ...others].flatMap((number) => {
    const digits = [number & 0x7f];
    for (let rest = number >>> 7; rest > 0; rest >>>= 7) digits.unshift(0x80 | rest & 0x7f);
    return digits;
  });
  return der(DerTag.OBJECT_ID, Uint8Array.from(bytes));
}

export interface TestCertificate {
  readonly name: Uint8Array;
  readonly privateKey: KeyObject;
  /** The private key, as PEM. */
  readonly key: string;
  readonly pem: string;
}

export interface CertificateOptions {
  /** The common name. */
  readonly name: string;
  /** Self-signed if absent. */
  readonly issuer?: TestCertificate;
  /** A version 1 certificate has no extensions. */
  readonly version?: 1 | 3;
  readonly privateKey?: KeyObject;
  readonly hash?: "sha256" | "sha1" | "md5" | "pss";
  /** Start and end of the validity period, in days from now. */
  readonly days?: readonly [number, number];
  readonly extensions?: readonly Uint8Array[];
}

const DAY_MS = 24 * 60 * 60 * 1000;

const sequence = (...parts: Uint8Array[]) => der(DerTag.SEQUENCE, ...parts);
const text = (tag: number, value: string) => der(tag, new TextEncoder().encode(value));
const integer = (value: number) => der(DerTag.INTEGER, Uint8Array.of(value));
const TRUE = der(DerTag.BOOLEAN, Uint8Array.of(0xff));
const NULL = der(0x05);

export const extension = (id: string, value: Uint8Array, isCritical = false): Uint8Array =>
  sequence(oid(id), ...isCritical ? [TRUE] : [], der(DerTag.OCTET_STRING, value));

export const basicConstraints = (isCa: boolean, pathLength?: number): Uint8Array =>
  extension(
    "2.5.29.19",
    sequence(...isCa ? [TRUE] : [], ...pathLength === undefined ? [] : [integer(pathLength)]),
    true,
  );

export const KeyUsage = { SIGN: 0x80, ENCIPHER: 0x20, SIGN_CERTIFICATES: 0x04 } as const;

export function keyUsage(bits: number): Uint8Array {
  const unusedBits = 31 - Math.clz32(bits & -bits);
  return extension("2.5.29.15", der(DerTag.BIT_STRING, Uint8Array.of(unusedBits, bits)), true);
}

const PURPOSES = { server: 1, client: 2, code: 3 } as const;

export const extendedKeyUsage = (...purposes: (keyof typeof PURPOSES)[]): Uint8Array =>
  extension(
    "2.5.29.37",
    sequence(...purposes.map((each) => oid(`1.3.6.1.5.5.7.3.${PURPOSES[each]}`))),
  );

/** An IPv4 address or a DNS name. */
const generalName = (name: string) =>
  /^[\d.]+$/.test(name) ? der(0x87, Uint8Array.from(name.split("."), Number)) : text(0x82, name);

export const altNames = (...names: string[]): Uint8Array =>
  extension("2.5.29.17", sequence(...names.map(generalName)));

export const nameConstraints = (kind: "permitted" | "excluded", name: string): Uint8Array =>
  extension(
    "2.5.29.30",
    sequence(der(kind === "permitted" ? 0xa0 : 0xa1, sequence(generalName(name)))),
    true,
  );

function signatureAlgorithm(key: KeyObject, hash: string): Uint8Array {
  if (key.asymmetricKeyType === "ed25519") return sequence(oid("1.3.101.112"));
  if (key.asymmetricKeyType === "ec") {
    return sequence(oid(hash === "sha1" ? "1.2.840.10045.4.1" : "1.2.840.10045.4.3.2"));
  }
  if (hash === "pss") {
    const sha256 = sequence(oid("2.16.840.1.101.3.4.2.1"), NULL);
    const mask = sequence(oid("1.2.840.113549.1.1.8"), sha256);
    const parameters = sequence(der(0xa0, sha256), der(0xa1, mask), der(0xa2, integer(32)));
    return sequence(oid("1.2.840.113549.1.1.10"), parameters);
  }
  return sequence(oid(`1.2.840.113549.1.1.${{ md5: 4, sha1: 5, sha256: 11 }[hash]}`), NULL);
}

function signature(signed: Uint8Array, key: KeyObject, hash: string): Uint8Array {
  if (hash === "pss") return sign("sha256", signed, { key, padding: 6, saltLength: 32 });
  return sign(key.asymmetricKeyType === "ed25519" ? null : hash, signed, key);
}

/** Encodes UTCTime through 2049, and GeneralizedTime after that. */
function time(days: number): Uint8Array {
  const digits = new Date(Date.now() + days * DAY_MS).toISOString().replace(/\D/g, "").slice(0, 14);
  return digits < "2050" ? text(0x17, `${digits.slice(2)}Z`) : text(0x18, `${digits}Z`);
}

export const newKey = (): KeyObject =>
  generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;

let serialNumber = 0x100;

export function certificate(options: CertificateOptions): TestCertificate {
  const { version = 3, privateKey = newKey(), hash = "sha256", extensions = [] } = options;
  const commonName = sequence(oid("2.5.4.3"), text(DerTag.UTF8, options.name));
  const name = sequence(der(DerTag.SET, commonName));
  const issuer = options.issuer ?? { name, privateKey };
  const algorithm = signatureAlgorithm(issuer.privateKey, hash);
  serialNumber++;
  const signed = sequence(
    ...version === 3 ? [der(0xa0, integer(2))] : [],
    der(DerTag.INTEGER, Uint8Array.of(serialNumber >> 8, serialNumber)),
    algorithm,
    issuer.name,
    sequence(...(options.days ?? [-1, 365]).map(time)),
    name,
    createPublicKey(privateKey).export({ type: "spki", format: "der" }),
    ...version === 3 && extensions.length > 0 ? [der(0xa3, sequence(...extensions))] : [],
  );
  const bits = der(DerTag.BIT_STRING, Uint8Array.of(0), signature(signed, issuer.privateKey, hash));
  const key = privateKey.export({ type: "pkcs8", format: "pem" }) as string;
  return { name, privateKey, key, pem: toPem("CERTIFICATE", sequence(signed, algorithm, bits)) };
}

/** A CA certificate. */
export const authority = (options: CertificateOptions): TestCertificate =>
  certificate({ extensions: [basicConstraints(true)], ...options });
