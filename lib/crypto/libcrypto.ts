/**
 * Encryption by the system's own OpenSSL (`EVP_CIPHER`, OpenSSL 1.1 and 3): several times as fast as what the
 * runtime has, which uses neither AES nor vector instructions of the processor for it.
 */
import { type LibraryPaths, systemLibrary } from "../os/system_library.ts";

/** Homebrew's on macOS: the system's own must not be loaded by programs. */
const LIBRARIES: LibraryPaths = {
  linux: ["libcrypto.so.3", "libcrypto.so.1.1"],
  darwin: [
    "/opt/homebrew/opt/openssl@3/lib/libcrypto.3.dylib",
    "/usr/local/opt/openssl@3/lib/libcrypto.3.dylib",
  ],
};

function load(path: string) {
  const none = { parameters: [], result: "pointer" } as const;
  return Deno.dlopen(path, {
    EVP_CIPHER_CTX_new: none,
    EVP_aes_256_gcm: none,
    EVP_chacha20_poly1305: none,
    EVP_CipherInit_ex: {
      parameters: [
        "pointer", // context
        "pointer", // cipher
        "pointer", // engine
        "buffer", // key
        "buffer", // nonce
        "i32", // 1 to encrypt, 0 to decrypt
      ],
      result: "i32",
    },
    EVP_CipherUpdate: {
      parameters: ["pointer", "buffer", "buffer", "buffer", "i32"],
      result: "i32",
    },
    EVP_CipherFinal_ex: { parameters: ["pointer", "buffer", "buffer"], result: "i32" },
    EVP_CIPHER_CTX_ctrl: { parameters: ["pointer", "i32", "i32", "buffer"], result: "i32" },
  }).symbols;
}

export type Library = ReturnType<typeof load>;

/** The library; null where the system has none. */
export const libcrypto = systemLibrary(LIBRARIES, load);
