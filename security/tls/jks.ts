/**
 * Reads Java keystores (JKS). Keys are encrypted with a SHA-1 keystream derived from the password
 * and a salt, and a digest keyed with the store password protects the file's integrity.
 */
import { createHash } from "node:crypto";
import { bytesEqual, plainBytes } from "../../lib/bytes.ts";
import { derValues } from "../../lib/crypto/der.ts";

interface JksKey {
  /** Returns the key as PKCS #8. Throws `SyntaxError` for an incorrect password. */
  readonly decrypt: (password: string) => Uint8Array;
  /** The leaf certificate comes first. */
  readonly chain: readonly Uint8Array[];
}

export interface JksContent {
  readonly keys: readonly JksKey[];
  readonly trusted: readonly Uint8Array[];
}

const MAGIC = "feedfeed";
const KEY_ENTRY = 1;
const DIGEST_BYTES = 20;
const WHITENER = "Mighty Aphrodite";

const sha1 = (...parts: Uint8Array[]): Uint8Array => {
  const hash = createHash("sha1");
  for (const part of parts) hash.update(part);
  return plainBytes(hash.digest());
};

/** Encodes a password as Java does, in UTF-16BE. */
function passwordBytes(password: string): Uint8Array {
  const bytes = new Uint8Array(2 * password.length);
  const view = new DataView(bytes.buffer);
  for (let i = 0; i < password.length; i++) view.setUint16(2 * i, password.charCodeAt(i));
  return bytes;
}

/** Decrypts a key. Throws `SyntaxError` if the password is incorrect. */
function decryptKey(entry: Uint8Array, password: Uint8Array): Uint8Array {
  const protectedKey = derValues(derValues(entry)[0].content)[1].content;
  let digest = protectedKey.subarray(0, DIGEST_BYTES);
  const ciphertext = protectedKey.subarray(DIGEST_BYTES, -DIGEST_BYTES);
  const key = new Uint8Array(ciphertext.length);
  for (let at = 0; at < key.length; at++) {
    if (at % DIGEST_BYTES === 0) digest = sha1(password, digest);
    key[at] = ciphertext[at] ^ digest[at % DIGEST_BYTES];
  }
  if (!bytesEqual(sha1(password, key), protectedKey.subarray(-DIGEST_BYTES))) {
    throw new SyntaxError(
      "incorrect key password (ssl.key.password, or else ssl.keystore.password)",
    );
  }
  return key;
}

export const isJks = (bytes: Uint8Array): boolean => bytes.subarray(0, 4).toHex() === MAGIC;

/** Reads a store. Its integrity is checked only if there is a password. Throws `SyntaxError`. */
export function readJks(
  bytes: Uint8Array,
  storePassword: string | null,
): JksContent {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (storePassword !== null) {
    const phrase = new TextEncoder().encode(WHITENER);
    const signed = sha1(passwordBytes(storePassword), phrase, bytes.subarray(0, -DIGEST_BYTES));
    if (!bytesEqual(signed, bytes.subarray(-DIGEST_BYTES))) {
      throw new SyntaxError("incorrect store password, or the file is corrupt");
    }
  }
  let at = 12;
  const take = (length: number) => {
    if (at + length > bytes.length - DIGEST_BYTES) throw new SyntaxError("it is truncated");
    return bytes.subarray(at, at += length);
  };
  const number = () => view.getUint32((at += 4) - 4);
  const text = () => take(view.getUint16((at += 2) - 2));
  const certificate = () => {
    text(); // The certificate type, which is always X.509.
    return take(number());
  };
  const keys: JksKey[] = [];
  const trusted: Uint8Array[] = [];
  for (let remaining = view.getUint32(8); remaining > 0; remaining--) {
    const kind = number();
    text();
    at += 8; // The creation time.
    if (kind !== KEY_ENTRY) {
      trusted.push(certificate());
      continue;
    }
    const entry = take(number());
    const chain: Uint8Array[] = [];
    for (let count = number(); count > 0; count--) chain.push(certificate());
    keys.push({ decrypt: (password) => decryptKey(entry, passwordBytes(password)), chain });
  }
  return { keys, trusted };
}
