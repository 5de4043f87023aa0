/**
 * Encryption that notices changes (AEAD, RFC 5116): by the system's OpenSSL where there is one, else by the
 * runtime's `node:crypto`. Both give the same bytes. A nonce must never be used twice with one key.
 */
import { createCipheriv, createDecipheriv } from "node:crypto";
import { libcrypto, type Library } from "./libcrypto.ts";

export type Aead = "aes-256-gcm" | "chacha20-poly1305";

export const AEAD_KEY_BYTES = 32;
export const AEAD_NONCE_BYTES = 12;
/** What encrypted text is longer than clear text. */
export const AEAD_TAG_BYTES = 16;

/** What a text is encrypted with, besides the algorithm. */
export interface AeadInput {
  /** Its bytes never change. */
  readonly key: Uint8Array;
  readonly nonce: Uint8Array;
  /** Stays readable; the text can only be decrypted with the very same. */
  readonly associated: Uint8Array;
}

export interface AeadCipher {
  /** Encrypts `text` into `sealed`, which has room for the tag behind it. */
  seal(aead: Aead, input: AeadInput, text: Uint8Array, sealed: Uint8Array): void;
  /** Decrypts `sealed` into `text`. Returns false where key or bytes are not what they were. */
  open(aead: Aead, input: AeadInput, sealed: Uint8Array, text: Uint8Array): boolean;
}

type Buffer = Uint8Array<ArrayBuffer>;

/** `EVP_CTRL_AEAD_GET_TAG` and `EVP_CTRL_AEAD_SET_TAG` */
const [GET_TAG, SET_TAG] = [0x10, 0x11];

/** One direction of OpenSSL's work. It keeps what was set up for a key: for small texts that is most of the time. */
class OpensslContext {
  private readonly context: Deno.PointerValue;
  private aead: Aead | null = null;
  private key: Uint8Array | null = null;
  readonly tag = new Uint8Array(AEAD_TAG_BYTES);
  private readonly written = new Uint8Array(4);

  constructor(private readonly library: Library, private readonly direction: 0 | 1) {
    this.context = library.EVP_CIPHER_CTX_new();
  }

  private begin(aead: Aead, key: Uint8Array, nonce: Uint8Array): boolean {
    const { library, context, direction } = this;
    const isKnown = this.aead === aead && this.key === key;
    const cipher = isKnown
      ? null
      : aead === "aes-256-gcm"
      ? library.EVP_aes_256_gcm()
      : library.EVP_chacha20_poly1305();
    const newKey = isKnown ? null : key as Buffer;
    const isReady =
      library.EVP_CipherInit_ex(context, cipher, null, newKey, nonce as Buffer, direction) === 1;
    [this.aead, this.key] = isReady ? [aead, key] : [null, null];
    return isReady;
  }

  /** All but the tag. */
  run(
    aead: Aead,
    { key, nonce, associated }: AeadInput,
    from: Uint8Array,
    into: Uint8Array,
  ): boolean {
    const { library: { EVP_CipherUpdate }, context, written } = this;
    return this.begin(aead, key, nonce) &&
      EVP_CipherUpdate(context, null, written, associated as Buffer, associated.length) === 1 &&
      EVP_CipherUpdate(context, into as Buffer, written, from as Buffer, from.length) === 1;
  }

  /** Gets or sets the tag. */
  control(what: number): boolean {
    const { library, context, tag } = this;
    return library.EVP_CIPHER_CTX_ctrl(context, what, AEAD_TAG_BYTES, tag) === 1;
  }

  /** False where the tag that was set is wrong. */
  finish(): boolean {
    return this.library.EVP_CipherFinal_ex(this.context, this.tag, this.written) === 1;
  }
}

/** By OpenSSL; null where the system has none. */
export function opensslCipher(): AeadCipher | null {
  const library = libcrypto();
  if (library === null) return null;
  const [sealing, opening] = [new OpensslContext(library, 1), new OpensslContext(library, 0)];
  return {
    seal(aead, input, text, sealed) {
      const isDone = sealing.run(aead, input, text, sealed) && sealing.finish() &&
        sealing.control(GET_TAG);
      if (!isDone) throw new Error(`OpenSSL could not encrypt ${text.length} bytes`);
      sealed.set(sealing.tag, text.length);
    },
    open(aead, input, sealed, text) {
      const length = sealed.length - AEAD_TAG_BYTES;
      opening.tag.set(sealed.subarray(length));
      return opening.run(aead, input, sealed.subarray(0, length), text) &&
        opening.control(SET_TAG) && opening.finish();
    },
  };
}

/** By `node:crypto`. */
export const runtimeCipher: AeadCipher = {
  seal(aead, { key, nonce, associated }, text, sealed) {
    // The types know one algorithm of those that take a tag's length.
    const cipher = createCipheriv(aead as "aes-256-gcm", key, nonce, {
      authTagLength: AEAD_TAG_BYTES,
    });
    cipher.setAAD(associated, { plaintextLength: text.length });
    sealed.set(cipher.update(text));
    cipher.final();
    sealed.set(cipher.getAuthTag(), text.length);
  },
  open(aead, { key, nonce, associated }, sealed, text) {
    const length = sealed.length - AEAD_TAG_BYTES;
    const decipher = createDecipheriv(aead as "aes-256-gcm", key, nonce, {
      authTagLength: AEAD_TAG_BYTES,
    });
    decipher.setAAD(associated, { plaintextLength: length });
    decipher.setAuthTag(sealed.subarray(length));
    text.set(decipher.update(sealed.subarray(0, length)));
    try {
      decipher.final();
      return true;
    } catch {
      return false; // It has no other reason to fail.
    }
  },
};

let fastest: { readonly cipher: AeadCipher; readonly aead: Aead } | undefined;

/** What encrypts fastest on this machine, and by which algorithm. */
export function fastestAead(): { readonly cipher: AeadCipher; readonly aead: Aead } {
  if (fastest !== undefined) return fastest;
  const openssl = opensslCipher();
  return fastest = openssl === null
    ? { cipher: runtimeCipher, aead: "chacha20-poly1305" }
    : { cipher: openssl, aead: "aes-256-gcm" };
}
