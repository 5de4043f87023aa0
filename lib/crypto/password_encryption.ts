/** Decrypts password-protected keys and certificates (RFC 8018, and RFC 7292 appendix B). */
import { createDecipheriv, createHash, pbkdf2 } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import { promisify } from "node:util";
import { DerTag, type DerValue, derValues, objectId } from "./der.ts";
import { decryptRc2, decryptRc4 } from "./legacy_crypto.ts";

/** The password is incorrect, or the data is corrupt: decryption cannot tell which. */
export class PasswordError extends SyntaxError {}

type Decrypt = (
  key: Uint8Array,
  iv: Uint8Array,
  data: Uint8Array,
) => Uint8Array | Promise<Uint8Array>;

interface Cipher {
  readonly keyBytes: number;
  readonly decrypt: Decrypt;
}

/** The same limit as in Java. */
const ITERATIONS_MAX = 5_000_000;
/** The number of hashes between yields to the event loop, which takes about two milliseconds. */
const ITERATIONS_PER_STEP = 512;

const DES_BLOCK_BYTES = 8;

const join = (...parts: Uint8Array[]) => Uint8Array.from(parts.flatMap((part) => [...part]));
const repeated = (bytes: Uint8Array, length: number) =>
  Uint8Array.from({ length }, (_, i) => bytes[i % bytes.length]);

const cbc = (name: string): Decrypt => (key, iv, data) => {
  const cipher = createDecipheriv(name, key, iv);
  return join(cipher.update(data), cipher.final());
};

/** Triple DES with a repeated key is two-key triple DES, or single DES. */
const des: Decrypt = (key, iv, data) => cbc("des-ede3-cbc")(repeated(key, 24), iv, data);

const PBES2 = "1.2.840.113549.1.5.13";
const PBKDF2 = "1.2.840.113549.1.5.12";
const PBE_MD5_DES = "1.2.840.113549.1.5.3";

const PKCS12_CIPHERS: ReadonlyMap<string, Cipher> = new Map([
  ["1.2.840.113549.1.12.1.1", { keyBytes: 16, decrypt: decryptRc4 }],
  ["1.2.840.113549.1.12.1.2", { keyBytes: 5, decrypt: decryptRc4 }],
  ["1.2.840.113549.1.12.1.3", { keyBytes: 24, decrypt: des }],
  ["1.2.840.113549.1.12.1.4", { keyBytes: 16, decrypt: des }],
  ["1.2.840.113549.1.12.1.5", { keyBytes: 16, decrypt: decryptRc2 }],
  ["1.2.840.113549.1.12.1.6", { keyBytes: 5, decrypt: decryptRc2 }],
]);

const PBES2_CIPHERS: ReadonlyMap<string, Cipher> = new Map([
  ["1.3.14.3.2.7", { keyBytes: 8, decrypt: des }],
  ["1.2.840.113549.3.7", { keyBytes: 24, decrypt: des }],
  ["2.16.840.1.101.3.4.1.2", { keyBytes: 16, decrypt: cbc("aes-128-cbc") }],
  ["2.16.840.1.101.3.4.1.22", { keyBytes: 24, decrypt: cbc("aes-192-cbc") }],
  ["2.16.840.1.101.3.4.1.42", { keyBytes: 32, decrypt: cbc("aes-256-cbc") }],
]);

/** Hash names by the OID of the hash or of its HMAC. */
const HASHES: ReadonlyMap<string, string> = new Map([
  ["1.2.840.113549.2.5", "md5"],
  ["1.3.14.3.2.26", "sha1"],
  ["2.16.840.1.101.3.4.2.4", "sha224"],
  ["2.16.840.1.101.3.4.2.1", "sha256"],
  ["2.16.840.1.101.3.4.2.2", "sha384"],
  ["2.16.840.1.101.3.4.2.3", "sha512"],
  ["1.2.840.113549.2.7", "sha1"],
  ["1.2.840.113549.2.8", "sha224"],
  ["1.2.840.113549.2.9", "sha256"],
  ["1.2.840.113549.2.10", "sha384"],
  ["1.2.840.113549.2.11", "sha512"],
]);

/** The algorithm may be valid, but is not implemented. */
export class UnsupportedAlgorithmError extends SyntaxError {
  constructor(id: string) {
    super(
      `it is protected with an unsupported algorithm (${id}); export it again with AES and PBKDF2`,
    );
  }
}

function lookUpAlgorithm<T>(table: ReadonlyMap<string, T>, id: DerValue): T {
  const found = table.get(objectId(id.content));
  if (found === undefined) throw new UnsupportedAlgorithmError(objectId(id.content));
  return found;
}

/** Returns the name of the hash in an AlgorithmIdentifier. */
export const hashNameOf = (algorithm: DerValue): string =>
  lookUpAlgorithm(HASHES, derValues(algorithm.content)[0]);

export function iterationsOf(count: DerValue | undefined): number {
  const iterations = count === undefined ? 1 : parseInt(count.content.toHex(), 16);
  if (iterations >= 1 && iterations <= ITERATIONS_MAX) return iterations;
  throw new SyntaxError(`its iteration count must be from 1 to ${ITERATIONS_MAX}`);
}

async function hashRepeatedly(
  hash: string,
  input: Uint8Array,
  iterations: number,
): Promise<Uint8Array> {
  let digest = input;
  for (let i = 1; i <= iterations; i++) {
    digest = createHash(hash).update(digest).digest();
    if (i % ITERATIONS_PER_STEP === 0) await setImmediate();
  }
  return digest;
}

export const Pkcs12Purpose = { KEY: 1, IV: 2, MAC: 3 } as const;

export interface Derivation {
  readonly hash: string;
  readonly password: string;
  readonly salt: Uint8Array;
  readonly iterations: number;
}

/** The key derivation of PKCS #12. Without `length`, the result is one digest. */
export async function pkcs12Key(
  { hash, password, salt, iterations }: Derivation,
  purpose: number,
  length = 0,
): Promise<Uint8Array> {
  const block = hash === "sha384" || hash === "sha512" ? 128 : 64;
  const filled = (bytes: Uint8Array) => repeated(bytes, Math.ceil(bytes.length / block) * block);
  const units = `${password}\0`.split("").map((unit) => unit.charCodeAt(0));
  const input = join(
    filled(salt),
    filled(Uint8Array.from(units.flatMap((unit) => [unit >> 8, unit]))),
  );
  for (let key = new Uint8Array();;) {
    const digest = await hashRepeatedly(
      hash,
      join(new Uint8Array(block).fill(purpose), input),
      iterations,
    );
    key = join(key, digest);
    if (key.length >= length) return key.subarray(0, length || key.length);
    // Each block of the input becomes block + digest + 1, as a big-endian number.
    for (let start = 0; start < input.length; start += block) {
      for (let i = block - 1, carry = 1; i >= 0; i--, carry >>= 8) {
        input[start + i] = carry += input[start + i] + digest[i % digest.length];
      }
    }
  }
}

/** Returns the cipher with its key and initialization vector. */
async function derive(
  algorithm: DerValue,
  password: string,
): Promise<[Decrypt, Uint8Array, Uint8Array]> {
  const [id, parameters] = derValues(algorithm.content);
  const [first, second] = derValues(parameters.content);
  const utf8 = new TextEncoder().encode(password);
  if (objectId(id.content) === PBE_MD5_DES) {
    const digest = await hashRepeatedly("md5", join(utf8, first.content), iterationsOf(second));
    return [des, digest.subarray(0, DES_BLOCK_BYTES), digest.subarray(DES_BLOCK_BYTES)];
  }
  if (objectId(id.content) !== PBES2) {
    const { keyBytes, decrypt } = lookUpAlgorithm(PKCS12_CIPHERS, id);
    const derivation = {
      hash: "sha1",
      password,
      salt: first.content,
      iterations: iterationsOf(second),
    };
    const key = await pkcs12Key(derivation, Pkcs12Purpose.KEY, keyBytes);
    return [decrypt, key, await pkcs12Key(derivation, Pkcs12Purpose.IV, DES_BLOCK_BYTES)];
  }
  const [kdf, kdfParameters] = derValues(first.content);
  if (objectId(kdf.content) !== PBKDF2) throw new UnsupportedAlgorithmError(objectId(kdf.content));
  const [salt, count, ...optional] = derValues(kdfParameters.content);
  const prf = optional.find(({ tag }) => tag === DerTag.SEQUENCE);
  const [cipher, iv] = derValues(second.content);
  const { keyBytes, decrypt } = lookUpAlgorithm(PBES2_CIPHERS, cipher);
  const hash = prf === undefined ? "sha1" : hashNameOf(prf);
  const key = await promisify(pbkdf2)(utf8, salt.content, iterationsOf(count), keyBytes, hash);
  return [decrypt, key, iv.content];
}

/** Decrypts an ASN.1 sequence. Throws `PasswordError`, or another `SyntaxError`. */
export async function decryptWithPassword(
  algorithm: DerValue,
  data: Uint8Array,
  password: string,
): Promise<Uint8Array> {
  const [decrypt, key, iv] = await derive(algorithm, password);
  try {
    const plain = await decrypt(key, iv, data);
    // An incorrect password often leaves valid padding, and RC4 has none.
    const isIndefinite = plain[1] === 0x80;
    if (plain[0] === DerTag.SEQUENCE && (isIndefinite || derValues(plain).length === 1)) {
      return plain;
    }
  } catch {
    // Reported as an incorrect password below.
  }
  throw new PasswordError("incorrect password");
}

/** Decrypts an EncryptedPrivateKeyInfo to PKCS #8. Throws like `decryptWithPassword`. */
export function decryptPrivateKey(der: Uint8Array, password: string): Promise<Uint8Array> {
  const [algorithm, data] = derValues(derValues(der)[0].content);
  return decryptWithPassword(algorithm, data.content, password);
}
