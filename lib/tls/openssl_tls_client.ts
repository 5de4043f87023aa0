/** Client-side TLS using the system's OpenSSL. */
import { LRUCache } from "lru-cache";
import type { Libssl } from "./libssl.ts";
import { OpensslContext } from "./openssl_context.ts";
import { OpensslSocket } from "./openssl_tls.ts";
import { defaultAuthorities } from "./tls_default_cas.ts";
import type { TlsClientEngine, TlsClientSettings } from "./tls_settings.ts";

/** How many contexts are cached. Creating one parses its key and indexes its truststore. */
const CONTEXTS_MAX = 16;

export function opensslTlsClient(library: Libssl): TlsClientEngine {
  /** Keyed by the settings as JSON. */
  const contexts = new LRUCache<string, OpensslContext>({
    max: CONTEXTS_MAX,
    dispose: (context) => context.retire(),
  });
  const contextFor = (settings: TlsClientSettings) => {
    const key = JSON.stringify(settings);
    const cached = contexts.get(key);
    if (cached !== undefined) return cached;
    const authorities = settings.skipsVerification
      ? null
      : settings.authorities ?? defaultAuthorities();
    const context = OpensslContext.forClient(library, settings, authorities);
    contexts.set(key, context);
    return context;
  };
  return async (socket, host, settings) => {
    const secured = new OpensslSocket(library, contextFor(settings), socket, new Uint8Array());
    try {
      await secured.connect(host, settings);
      return secured;
    } catch (error) {
      secured.close();
      throw error;
    }
  };
}
