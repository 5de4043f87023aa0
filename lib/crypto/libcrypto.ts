/**
 * Bindings to the system's OpenSSL ciphers (`EVP_CIPHER`, OpenSSL 1.1 and 3). They are several
 * times faster than the runtime's, which use neither AES nor SIMD instructions.
 */
import { type LibraryPaths, systemLibrary } from "../os/system_library.ts";

/** macOS does not allow programs to load its system libcrypto, so Homebrew's is used. */
const LIBRARIES: LibraryPaths = {
  linux: ["libcrypto.so.3", "libcrypto.so.1.1"],
  darwin: [
    "/opt/homebrew/opt/openssl@3/lib/libcrypto.3.dylib",
    "/usr/local/opt/openssl@3/lib/libcrypto.3.dylib",
  ],
};

const OPENSSL_INIT_NO_ATEXIT = 0x80000n;

/**
 * By default, OpenSSL frees its global state when the process exits, which crashes any worker that
 * is still using it. This must be the first call to the library at `path`, libcrypto or libssl.
 */
export function disableCleanupAtExit(path: string): void {
  const { symbols } = Deno.dlopen(path, {
    OPENSSL_init_crypto: { parameters: ["u64", "pointer"], result: "i32" },
  });
  if (symbols.OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, null) !== 1) {
    throw new Error(`failed to initialize OpenSSL (${path})`);
  }
}

function load(path: string) {
  disableCleanupAtExit(path);
  const getter = { parameters: [], result: "pointer" } as const;
  return Deno.dlopen(path, {
    EVP_CIPHER_CTX_new: getter,
    EVP_aes_256_gcm: getter,
    EVP_chacha20_poly1305: getter,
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

/** Returns the library, or null if it is not installed. */
export const libcrypto = systemLibrary(LIBRARIES, load);
