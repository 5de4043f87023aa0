/**
 * An OpenSSL context (`SSL_CTX`): the keys, certificates and protocol versions that connections
 * share.
 */
import type { Libssl } from "./libssl.ts";
import { OpensslTruststore } from "./openssl_truststore.ts";
import { CIPHER_SUITES } from "./tls_ciphers.ts";
import {
  type TlsClientSettings,
  TlsError,
  type TlsPolicy,
  type TlsSettings,
} from "./tls_settings.ts";

export type Pointer = NonNullable<Deno.PointerValue>;

/** `SSL_CTX_ctrl(3)`: commands and values. */
const Ctrl = { MODE: 33, SESSION_CACHE_MODE: 44, CHAIN_CERT: 89, MIN: 123, MAX: 124 } as const;
export const RELEASE_BUFFERS = 0x10n;
const VERSIONS = { "TLSv1.2": 0x0303n, "TLSv1.3": 0x0304n } as const;

/** `SSL_CTX_set_options(3)`: no renegotiation, no session tickets, and server cipher preference. */
const OPTIONS = (1n << 30n) | (1n << 14n) | (1n << 22n);

/**
 * The lowest security levels (`SSL_CTX_set_security_level(3)`), even if the system allows less.
 * Level 1 rejects MD5 and SHA-1 signatures, and level 2 also RSA keys below 2048 bits.
 */
const SecurityLevel = { SERVER: 1, CLIENT: 2 } as const;

/** `SSL_CTX_set_verify(3)` */
const Verify = { PEER: 1, FAIL_IF_NO_PEER_CERT: 2 } as const;

export const cString = (text: string) => new TextEncoder().encode(`${text}\0`);

/** Without this, OpenSSL would prompt on the terminal for the password of an encrypted key. */
const NO_PASSWORD = cString("");

/** Returns the reason of the earliest error in OpenSSL's error queue. */
export function readErrorReason(library: Libssl): string {
  const text = new Uint8Array(256);
  const code = library.ERR_get_error();
  if (BigInt(code) === 0n) return "unexpected end of input";
  library.ERR_error_string_n(code, text, BigInt(text.length));
  const message = new TextDecoder().decode(text.subarray(0, text.indexOf(0)));
  return message.split(":").at(-1)!;
}

/**
 * OpenSSL will not present a certificate that is signed with SHA-1, although Java clients accept
 * it.
 */
export class WeakSignatureError extends TlsError {}

function requirePointer(pointer: Deno.PointerValue, library: Libssl): Pointer {
  if (pointer !== null) return pointer;
  throw new TlsError(readErrorReason(library));
}

/** Creates a memory BIO that contains `text`. */
function createMemoryBio(text: string, library: Libssl): Pointer {
  const stream = requirePointer(library.BIO_new(library.BIO_s_mem()), library);
  const bytes = new TextEncoder().encode(text);
  library.BIO_write(stream, bytes, bytes.length);
  return stream;
}

/** Calls `use` for each certificate in a PEM string. Throws `TlsError` if there is none. */
function forEachCertificate(
  pem: string,
  library: Libssl,
  use: (certificate: Pointer) => void,
): void {
  const stream = createMemoryBio(pem, library);
  try {
    for (let count = 0;; count++) {
      const certificate = library.PEM_read_bio_X509(stream, null, null, NO_PASSWORD);
      if (certificate === null) {
        if (count === 0) throw new TlsError(`no certificate: ${readErrorReason(library)}`);
        return library.ERR_clear_error();
      }
      try {
        use(certificate);
      } finally {
        library.X509_free(certificate);
      }
    }
  } finally {
    library.BIO_free(stream);
  }
}

/** `SSL_CTX_set_alpn_select_cb(3)` */
const Alpn = { NEGOTIATED: 1, OK: 0, FATAL: 2 } as const;

/** Selects one of `protocols` from the client's list, and fails the handshake if there is none. */
function protocolSelector(library: Libssl, protocols: readonly string[]) {
  const supported = new TextEncoder().encode(
    protocols.map((name) => String.fromCharCode(name.length) + name).join(""),
  );
  return new Deno.UnsafeCallback(
    {
      parameters: ["pointer", "pointer", "pointer", "pointer", "u32", "pointer"],
      result: "i32",
    } as const,
    (_ssl, selected, selectedLength, offered, length) => {
      // The result points into the first list, which OpenSSL owns and the collector cannot move.
      const result = library.SSL_select_next_proto(
        selected,
        selectedLength,
        offered,
        length,
        supported,
        supported.length,
      );
      return result === Alpn.NEGOTIATED ? Alpn.OK : Alpn.FATAL;
    },
  );
}

/** Shared by all connections with the same settings. */
export class OpensslContext {
  readonly pointer: Pointer;
  private truststore: OpensslTruststore | null = null;
  private readonly callbacks: { close(): void }[] = [];
  private connections = 0;
  private isRetired = false;

  private constructor(
    private readonly library: Libssl,
    method: Deno.PointerValue,
    configure: (context: OpensslContext) => void,
  ) {
    library.ERR_clear_error();
    this.pointer = requirePointer(library.SSL_CTX_new(method), library);
    try {
      configure(this);
    } catch (error) {
      this.free();
      throw error;
    }
  }

  /** `protocols` are the ALPN protocols. Throws `TlsError`. */
  static forServer(
    library: Libssl,
    settings: TlsSettings,
    protocols: readonly string[],
  ): OpensslContext {
    return new OpensslContext(library, library.TLS_server_method(), (context) => {
      const { pointer } = context;
      context.applyPolicy(settings, SecurityLevel.SERVER);
      context.setIdentity(settings);
      if (protocols.length > 0) {
        const selector = protocolSelector(library, protocols);
        context.callbacks.push(selector);
        library.SSL_CTX_set_alpn_select_cb(pointer, selector.pointer, null);
      }
      if (settings.clientAuthorities === null) return;
      forEachCertificate(settings.clientAuthorities, library, (certificate) => {
        // Clients with several certificates use this list to choose one.
        library.SSL_CTX_add_client_CA(pointer, certificate);
      });
      context.verifyPeers(settings.clientAuthorities, settings.requiresCertificate);
    });
  }

  /** `authorities` are the trusted CAs, as PEM, or null to accept any certificate. Throws `TlsError`. */
  static forClient(
    library: Libssl,
    settings: TlsClientSettings,
    authorities: string | null,
  ): OpensslContext {
    return new OpensslContext(library, library.TLS_client_method(), (context) => {
      context.applyPolicy(settings, SecurityLevel.CLIENT);
      if (settings.identity !== null) context.setIdentity(settings.identity);
      if (authorities !== null) context.verifyPeers(authorities, true);
    });
  }

  private check(succeeded: boolean): void {
    if (succeeded) return;
    const reason = readErrorReason(this.library);
    throw reason.endsWith("md too weak") ? new WeakSignatureError(reason) : new TlsError(reason);
  }

  private applyPolicy(policy: Partial<TlsPolicy>, securityLevel: number): void {
    const { library, pointer } = this;
    const { minVersion = "TLSv1.2", maxVersion = "TLSv1.3" } = policy;
    this.check(library.SSL_CTX_ctrl(pointer, Ctrl.MIN, VERSIONS[minVersion], null) === 1n);
    this.check(library.SSL_CTX_ctrl(pointer, Ctrl.MAX, VERSIONS[maxVersion], null) === 1n);
    library.SSL_CTX_ctrl(pointer, Ctrl.MODE, RELEASE_BUFFERS, null);
    library.SSL_CTX_ctrl(pointer, Ctrl.SESSION_CACHE_MODE, 0n, null);
    library.SSL_CTX_set_options(pointer, OPTIONS);
    library.SSL_CTX_set_num_tickets(pointer, 0n);
    const level = Math.max(securityLevel, library.SSL_CTX_get_security_level(pointer));
    library.SSL_CTX_set_security_level(pointer, level);
    const suites = (policy.cipherSuites ?? [...CIPHER_SUITES.keys()]).map((name) =>
      CIPHER_SUITES.get(name)!
    );
    const namesFor = (version: string) =>
      cString(
        suites.filter((each) => each.version === version).map((each) => each.openssl).join(":"),
      );
    if (minVersion === "TLSv1.2") {
      this.check(library.SSL_CTX_set_cipher_list(pointer, namesFor("TLSv1.2")) === 1);
    }
    if (maxVersion === "TLSv1.3") {
      this.check(library.SSL_CTX_set_ciphersuites(pointer, namesFor("TLSv1.3")) === 1);
    }
  }

  private setIdentity({ key, certificates }: Pick<TlsSettings, "key" | "certificates">): void {
    const { library, pointer } = this;
    const check = (succeeded: boolean) => this.check(succeeded);
    let isFirst = true;
    forEachCertificate(certificates, library, (certificate) => {
      if (isFirst) check(library.SSL_CTX_use_certificate(pointer, certificate) === 1);
      else check(library.SSL_CTX_ctrl(pointer, Ctrl.CHAIN_CERT, 1n, certificate) === 1n);
      isFirst = false;
    });
    const stream = createMemoryBio(key, library);
    const privateKey = library.PEM_read_bio_PrivateKey(stream, null, null, NO_PASSWORD);
    library.BIO_free(stream);
    check(privateKey !== null);
    const isAccepted = library.SSL_CTX_use_PrivateKey(pointer, privateKey) === 1;
    library.EVP_PKEY_free(privateKey);
    check(isAccepted && library.SSL_CTX_check_private_key(pointer) === 1);
  }

  /** If no certificate is required, the handshake continues, and the caller checks the result. */
  private verifyPeers(authorities: string, isRequired: boolean): void {
    const { library, pointer } = this;
    const mode = Verify.PEER | (isRequired ? Verify.FAIL_IF_NO_PEER_CERT : 0);
    library.SSL_CTX_set_verify(pointer, mode, null);
    const truststore = this.truststore = new OpensslTruststore(library, authorities);
    const callback = new Deno.UnsafeCallback(
      { parameters: ["pointer", "pointer"], result: "i32" } as const,
      (request) => truststore.verify(request) || !isRequired ? 1 : 0,
    );
    this.callbacks.push(callback);
    library.SSL_CTX_set_cert_verify_callback(pointer, callback.pointer, null);
  }

  /** Creates the `SSL` object for a connection. The caller must pass it to `freeConnection`. */
  createConnection(): Pointer {
    const ssl = requirePointer(this.library.SSL_new(this.pointer), this.library);
    this.connections++;
    return ssl;
  }

  freeConnection(ssl: Pointer): void {
    this.library.SSL_free(ssl);
    this.connections--;
    this.freeIfUnused();
  }

  /** Frees the context once its last connection closes. It must not be used for new connections. */
  retire(): void {
    this.isRetired = true;
    this.freeIfUnused();
  }

  private freeIfUnused(): void {
    if (this.isRetired && this.connections === 0) this.free();
  }

  private free(): void {
    this.library.SSL_CTX_free(this.pointer);
    this.truststore?.free();
    for (const callback of this.callbacks) callback.close();
  }
}
