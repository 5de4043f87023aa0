/** Parses the record encryption keys from a key file or the config. */
import { createHash } from "node:crypto";
import { AEAD_KEY_BYTES } from "../../lib/crypto/aead.ts";

/** Key IDs are limited in length because each batch stores one. */
const ID_LENGTH_MAX = 64;

const KEY = new RegExp(`^([\\w.-]{1,${ID_LENGTH_MAX}})\\s*=\\s*([A-Za-z0-9+/]+={0,2})$`);

export interface EncryptionKeys {
  readonly byId: ReadonlyMap<string, Uint8Array>;
  /** The ID of the key that encrypts new batches, or null if there are no keys. */
  readonly currentId: string | null;
}

export const NO_KEYS: EncryptionKeys = { byId: new Map(), currentId: null };

/**
 * Parses `id=key` entries, with each key being 32 bytes in base64. Skips blank entries and comments
 * (`#`). The last key becomes the current key. Throws a `SyntaxError` that identifies the entry by
 * number and never includes the key.
 */
export function parseEncryptionKeys(entries: readonly string[]): EncryptionKeys {
  const byId = new Map<string, Uint8Array>();
  let currentId: string | null = null;
  entries.forEach((entry, index) => {
    const text = entry.trim();
    if (text === "" || text.startsWith("#")) return;
    const reject = (reason: string) => {
      throw new SyntaxError(`entry ${index + 1} ${reason}`);
    };
    const [, id, base64] = KEY.exec(text) ?? reject("is not of the form id=key")!;
    const key = decodeKey(base64);
    if (key?.length !== AEAD_KEY_BYTES) {
      reject(
        `(${id}) is not a base64-encoded ${AEAD_KEY_BYTES}-byte key; generate one with ` +
          `\`openssl rand -base64 ${AEAD_KEY_BYTES}\``,
      );
    }
    if (byId.has(id)) reject(`has the duplicate key ID ${id}`);
    byId.set(id, key!);
    currentId = id;
  });
  return { byId, currentId };
}

/** Identifies a key and its value to other brokers, without revealing the value. */
export const keyFingerprint = ([id, key]: readonly [string, Uint8Array]): string =>
  createHash("sha256").update(id).update(key).digest("hex");

function decodeKey(base64: string): Uint8Array | null {
  try {
    return Uint8Array.fromBase64(base64);
  } catch {
    return null;
  }
}
