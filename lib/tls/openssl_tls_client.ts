/** The client's side of TLS by the system's OpenSSL. */
import type { Libssl } from "./libssl.ts";
import { OpensslContext } from "./openssl_context.ts";
import { OpensslSocket } from "./openssl_tls.ts";
import { defaultAuthorities } from "./tls_default_cas.ts";
import type { TlsClientEngine, TlsClientSettings } from "./tls_settings.ts";

/** How many contexts are cached. Creating one parses its key and indexes its truststore. */
const CONTEXTS_MAX = 16;

export function opensslTlsClient(library: Libssl): TlsClientEngine {
  /** By their settings, the least recently used first. */
  const contexts = new Map<string, OpensslContext>();
  const contextFor = (settings: TlsClientSettings) => {
    const key = JSON.stringify(settings);
    const context = contexts.get(key) ??
      OpensslContext.forClient(library, settings, settings.authorities ?? defaultAuthorities());
    contexts.delete(key);
    contexts.set(key, context);
    if (contexts.size > CONTEXTS_MAX) {
      const [[oldestKey, oldest]] = contexts;
      contexts.delete(oldestKey);
      oldest.replaced();
    }
    return context;
  };
  return async (socket, host, settings) => {
    const secured = new OpensslSocket(library, contextFor(settings), socket, new Uint8Array());
    try {
      await secured.connect(host, settings.checksHost);
      return secured;
    } catch (error) {
      secured.close();
      throw error;
    }
  };
}
