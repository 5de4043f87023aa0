/** The keys that records are encrypted with, by their ids, as they stand in a file or in the configuration. */
import { AEAD_KEY_BYTES } from "../../lib/crypto/aead.ts";

/** Longest id, in characters: it stands in each batch. */
const ID_LENGTH_MAX = 64;

const KEY = new RegExp(`^([\\w.-]{1,${ID_LENGTH_MAX}})\\s*=\\s*([A-Za-z0-9+/]+={0,2})$`);

export interface EncryptionKeys {
  /** The keys' bytes by id. */
  readonly byId: ReadonlyMap<string, Uint8Array>;
  /** What is written from now on is encrypted with it; null where there is no key. */
  readonly currentId: string | null;
}

export const NO_KEYS: EncryptionKeys = { byId: new Map(), currentId: null };

/**
 * Reads entries of the form `id=key`, the key being 32 bytes in base64; empty ones and comments (`#`) are
 * passed over, and the last key is the current one. Throws `SyntaxError`, which names the entry by its number
 * and never shows it.
 */
export function parseEncryptionKeys(entries: readonly string[]): EncryptionKeys {
  const byId = new Map<string, Uint8Array>();
  let currentId: string | null = null;
  entries.forEach((entry, index) => {
    const text = entry.trim();
    if (text === "" || text.startsWith("#")) return;
    const refuse = (why: string) => {
      throw new SyntaxError(`entry ${index + 1} ${why}`);
    };
    const [, id, base64] = KEY.exec(text) ?? refuse("is not of the form id=key")!;
    const key = bytesOf(base64);
    if (key?.length !== AEAD_KEY_BYTES) {
      refuse(
        `(${id}) is not a key of ${AEAD_KEY_BYTES} bytes in base64, as \`openssl rand -base64 ` +
          `${AEAD_KEY_BYTES}\` makes them`,
      );
    }
    if (byId.has(id)) refuse(`has the id ${id} of another one`);
    byId.set(id, key!);
    currentId = id;
  });
  return { byId, currentId };
}

function bytesOf(base64: string): Uint8Array | null {
  try {
    return Uint8Array.fromBase64(base64);
  } catch {
    return null;
  }
}
