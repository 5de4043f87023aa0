/** Bindings to the system's OpenSSL 3 for TLS (`SSL_CTX_new(3)` and related functions). */
import { disableCleanupAtExit } from "../crypto/libcrypto.ts";
import { type LibraryPaths, systemLibrary } from "../os/system_library.ts";

/**
 * macOS does not allow programs to load its system libssl, so Homebrew's is used. It also loads
 * libcrypto.
 */
export const LIBSSL_PATHS: LibraryPaths = {
  linux: ["libssl.so.3"],
  darwin: [
    "/opt/homebrew/opt/openssl@3/lib/libssl.3.dylib",
    "/usr/local/opt/openssl@3/lib/libssl.3.dylib",
  ],
};

const voidToPointer = { parameters: [], result: "pointer" } as const;
const pointerToPointer = { parameters: ["pointer"], result: "pointer" } as const;
const free = { parameters: ["pointer"], result: "void" } as const;
const pointerToInt = { parameters: ["pointer"], result: "i32" } as const;
const pointersToInt = { parameters: ["pointer", "pointer"], result: "i32" } as const;
const transfer = { parameters: ["pointer", "buffer", "i32"], result: "i32" } as const;
/** Stream, output, password callback and password. */
const readPem = {
  parameters: ["pointer", "pointer", "pointer", "buffer"],
  result: "pointer",
} as const;

const SYMBOLS = {
  TLS_server_method: voidToPointer,
  TLS_client_method: voidToPointer,
  SSL_CTX_new: pointerToPointer,
  SSL_CTX_free: free,
  SSL_CTX_ctrl: { parameters: ["pointer", "i32", "i64", "pointer"], result: "i64" },
  SSL_CTX_set_options: { parameters: ["pointer", "u64"], result: "u64" },
  SSL_CTX_set_num_tickets: { parameters: ["pointer", "usize"], result: "i32" },
  SSL_CTX_set_cipher_list: { parameters: ["pointer", "buffer"], result: "i32" },
  SSL_CTX_set_ciphersuites: { parameters: ["pointer", "buffer"], result: "i32" },
  SSL_CTX_get_security_level: pointerToInt,
  SSL_CTX_set_security_level: { parameters: ["pointer", "i32"], result: "void" },
  SSL_CTX_set_alpn_select_cb: { parameters: ["pointer", "function", "pointer"], result: "void" },
  /** The result and its length, then the client's list and the server's, each with its length. */
  SSL_select_next_proto: {
    parameters: ["pointer", "pointer", "pointer", "u32", "buffer", "u32"],
    result: "i32",
  },
  SSL_CTX_use_certificate: pointersToInt,
  SSL_CTX_use_PrivateKey: pointersToInt,
  SSL_CTX_check_private_key: pointerToInt,
  SSL_CTX_add_client_CA: pointersToInt,
  SSL_CTX_set_verify: { parameters: ["pointer", "i32", "function"], result: "void" },
  SSL_CTX_set_cert_verify_callback: {
    parameters: ["pointer", "function", "pointer"],
    result: "void",
  },
  X509_STORE_new: voidToPointer,
  X509_STORE_free: free,
  X509_STORE_add_cert: pointersToInt,
  X509_STORE_set_flags: { parameters: ["pointer", "u64"], result: "i32" },
  PEM_read_bio_X509: readPem,
  PEM_read_bio_PrivateKey: readPem,
  X509_STORE_CTX_new: voidToPointer,
  X509_STORE_CTX_free: free,
  /** Context, store, certificate and untrusted chain. */
  X509_STORE_CTX_init: {
    parameters: ["pointer", "pointer", "pointer", "pointer"],
    result: "i32",
  },
  X509_STORE_CTX_get0_cert: pointerToPointer,
  X509_STORE_CTX_get0_untrusted: pointerToPointer,
  X509_STORE_CTX_get0_param: pointerToPointer,
  X509_STORE_CTX_get_error: pointerToInt,
  X509_STORE_CTX_set_error: { parameters: ["pointer", "i32"], result: "void" },
  X509_VERIFY_PARAM_set1: pointersToInt,
  X509_VERIFY_PARAM_set1_host: { parameters: ["pointer", "buffer", "usize"], result: "i32" },
  X509_VERIFY_PARAM_set1_ip_asc: { parameters: ["pointer", "buffer"], result: "i32" },
  X509_verify_cert: pointerToInt,
  X509_subject_name_hash: { parameters: ["pointer"], result: "usize" },
  X509_issuer_name_hash: { parameters: ["pointer"], result: "usize" },
  X509_NAME_hash_ex: {
    parameters: ["pointer", "pointer", "pointer", "pointer"],
    result: "usize",
  },
  X509_NAME_it: voidToPointer,
  X509_NAME_free: free,
  X509_it: voidToPointer,
  ASN1_item_d2i_bio: { parameters: ["pointer", "pointer", "pointer"], result: "pointer" },
  OPENSSL_sk_num: pointerToInt,
  OPENSSL_sk_value: { parameters: ["pointer", "i32"], result: "pointer" },
  X509_free: free,
  EVP_PKEY_free: free,
  BIO_s_mem: voidToPointer,
  BIO_new: pointerToPointer,
  BIO_new_mem_buf: { parameters: ["buffer", "i32"], result: "pointer" },
  BIO_ctrl: { parameters: ["pointer", "i32", "i64", "pointer"], result: "i64" },
  BIO_free: pointerToInt,
  BIO_read: transfer,
  BIO_write: transfer,
  /** Returns a `size_t`, which is always small here. Its lower half needs no bigint. */
  BIO_ctrl_pending: pointerToInt,
  SSL_new: pointerToPointer,
  SSL_free: free,
  SSL_set_bio: { parameters: ["pointer", "pointer", "pointer"], result: "void" },
  SSL_set0_rbio: { parameters: ["pointer", "pointer"], result: "void" },
  SSL_set_accept_state: free,
  SSL_set_connect_state: free,
  SSL_get0_param: pointerToPointer,
  SSL_ctrl: { parameters: ["pointer", "i32", "i64", "buffer"], result: "i64" },
  SSL_do_handshake: pointerToInt,
  SSL_read: transfer,
  SSL_pending: pointerToInt,
  SSL_write: transfer,
  SSL_shutdown: pointerToInt,
  SSL_get_error: { parameters: ["pointer", "i32"], result: "i32" },
  SSL_get_verify_result: { parameters: ["pointer"], result: "i64" },
  X509_verify_cert_error_string: { parameters: ["i64"], result: "pointer" },
  SSL_get1_peer_certificate: pointerToPointer,
  i2d_X509_bio: pointersToInt,
  ERR_clear_error: { parameters: [], result: "void" },
  /** Error codes have 32 bits. */
  ERR_peek_error: { parameters: [], result: "i32" },
  ERR_get_error: { parameters: [], result: "u64" },
  ERR_error_string_n: { parameters: ["u64", "buffer", "usize"], result: "void" },
} as const satisfies Deno.ForeignLibraryInterface;

function load(path: string) {
  disableCleanupAtExit(path);
  return Deno.dlopen(path, SYMBOLS).symbols;
}

export type Libssl = ReturnType<typeof load>;

/** Returns the library, or null if it is not installed. */
export const libssl = systemLibrary(LIBSSL_PATHS, load);
