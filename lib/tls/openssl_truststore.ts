/** The certificates that a TLS context trusts, and the verification of a peer's chain against them. */
import type { Libssl } from "./libssl.ts";
import { decodePemCertificates, readSubject } from "./tls_certificate.ts";
import { TlsError } from "./tls_settings.ts";

/** `X509_VERIFY_PARAM_set_flags(3)`: a trusted certificate need not be a root, as in Java. */
const PARTIAL_CHAIN = 0x80000n;

/** Results of `X509_STORE_CTX_get_error(3)`. */
const OK = 0;
const UNSPECIFIED = 1;
const BAD_SIGNATURE = 7;
const NO_TRUSTED_ISSUER = [2, 18, 19, 20, 21];

/** If several attempts fail, the one that got furthest explains the failure best. */
const failureRank = (result: number) =>
  NO_TRUSTED_ISSUER.includes(result) ? 0 : result === BAD_SIGNATURE ? 1 : 2;

interface Anchor {
  readonly der: Uint8Array;
  /** An `X509_STORE` with only this certificate; null until a chain refers to it. */
  store: Deno.PointerValue;
}

/**
 * OpenSSL takes the first trusted certificate whose name matches and never backtracks, so an old CA
 * in the truststore would hide a valid path. Each trusted certificate is therefore tried separately.
 * Certificates are parsed on first use, because parsing all public CAs blocks for about 100 ms.
 */
export class OpensslTruststore {
  /** Keyed by the hash of the subject. */
  private readonly anchors = new Map<bigint, Anchor[]>();

  /** Throws `TlsError` if `pem` has no certificate, or a corrupt one. */
  constructor(private readonly library: Libssl, pem: string) {
    try {
      for (const der of decodePemCertificates(pem)) {
        const hash = this.subjectHash(der);
        this.anchors.set(hash, [...this.anchors.get(hash) ?? [], { der, store: null }]);
      }
    } catch (error) {
      throw new TlsError("a certificate in the truststore is corrupt", { cause: error });
    }
    if (this.anchors.size === 0) throw new TlsError("the truststore has no PEM certificate");
  }

  /** Returns an OpenSSL object, which the caller must free; null if `der` is invalid. */
  private decode(type: Deno.PointerValue, der: Uint8Array): Deno.PointerValue {
    const { library } = this;
    const stream = library.BIO_new(library.BIO_s_mem());
    library.BIO_write(stream, der as Uint8Array<ArrayBuffer>, der.length);
    const decoded = library.ASN1_item_d2i_bio(type, stream, null);
    library.BIO_free(stream);
    return decoded;
  }

  private subjectHash(der: Uint8Array): bigint {
    const { library } = this;
    const name = this.decode(library.X509_NAME_it(), readSubject(der));
    if (name === null) throw new SyntaxError("invalid subject");
    const hash = library.X509_NAME_hash_ex(name, null, null, null);
    library.X509_NAME_free(name);
    return BigInt(hash);
  }

  /** The store stays empty if OpenSSL cannot parse the certificate. */
  private storeOf(anchor: Anchor): Deno.PointerValue {
    const { library } = this;
    if (anchor.store !== null) return anchor.store;
    const store = anchor.store = library.X509_STORE_new();
    const certificate = this.decode(library.X509_it(), anchor.der);
    if (store !== null && certificate !== null) {
      library.X509_STORE_set_flags(store, PARTIAL_CHAIN);
      library.X509_STORE_add_cert(store, certificate);
    }
    library.X509_free(certificate);
    return store;
  }

  /** Returns the trusted certificates whose subject matches the peer or an issuer in its chain. */
  private candidates(request: Deno.PointerValue): Anchor[] {
    const { library } = this;
    const leaf = library.X509_STORE_CTX_get0_cert(request);
    const chain = library.X509_STORE_CTX_get0_untrusted(request);
    const hashes = new Set([library.X509_issuer_name_hash(leaf)]);
    for (let i = 0; i < library.OPENSSL_sk_num(chain); i++) {
      hashes.add(library.X509_issuer_name_hash(library.OPENSSL_sk_value(chain, i)));
    }
    hashes.add(library.X509_subject_name_hash(leaf));
    return [...hashes].flatMap((hash) => this.anchors.get(BigInt(hash)) ?? []);
  }

  /** Returns whether the chain in an `X509_STORE_CTX` is valid, and stores the result there. */
  verify(request: Deno.PointerValue): boolean {
    let result: number | undefined;
    for (const anchor of this.candidates(request)) {
      const found = this.verifyWith(this.storeOf(anchor), request);
      if (found === OK || result === undefined || failureRank(found) > failureRank(result)) {
        result = found;
      }
      if (result === OK) break;
    }
    // Without a store nothing is trusted, and OpenSSL reports the missing issuer.
    result ??= this.verifyWith(null, request) || UNSPECIFIED;
    // `SSL_get_error` would report the errors of failed attempts as a failure of the handshake.
    this.library.ERR_clear_error();
    this.library.X509_STORE_CTX_set_error(request, result);
    return result === OK;
  }

  private verifyWith(store: Deno.PointerValue, request: Deno.PointerValue): number {
    const { library } = this;
    const context = library.X509_STORE_CTX_new();
    if (context === null) return UNSPECIFIED;
    const certificate = library.X509_STORE_CTX_get0_cert(request);
    const chain = library.X509_STORE_CTX_get0_untrusted(request);
    try {
      const isReady = library.X509_STORE_CTX_init(context, store, certificate, chain) === 1 &&
        library.X509_VERIFY_PARAM_set1(
            library.X509_STORE_CTX_get0_param(context),
            library.X509_STORE_CTX_get0_param(request),
          ) === 1;
      if (isReady && library.X509_verify_cert(context) === 1) return OK;
      return library.X509_STORE_CTX_get_error(context) || UNSPECIFIED;
    } finally {
      library.X509_STORE_CTX_free(context);
    }
  }

  free(): void {
    for (const { store } of [...this.anchors.values()].flat()) this.library.X509_STORE_free(store);
  }
}
