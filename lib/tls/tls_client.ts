/** Client-side TLS over an existing connection. */
import type { Socket } from "../net/sockets.ts";
import { type Libssl, libssl } from "./libssl.ts";
import { OpensslContext, WeakSignatureError } from "./openssl_context.ts";
import { runtimeTlsClient } from "./runtime_tls_client.ts";
import {
  type SecuredSocket,
  type TlsClientEngine,
  type TlsClientSettings,
  TlsError,
} from "./tls_settings.ts";
import { closeSocket } from "./tls_stream.ts";
import { OpensslSocket } from "./openssl_tls.ts";
import { defaultAuthorities } from "./tls_default_cas.ts";

/** How many contexts are cached. Creating one parses its key and indexes its truststore. */
const CONTEXTS_MAX = 16;

export type { TlsClientSettings };

let openssl: TlsClientEngine | undefined;

const preferredEngine: TlsClientEngine = async (socket, host, settings) => {
  const library = libssl();
  try {
    if (library !== null) {
      return await (openssl ??= opensslTlsClient(library))(socket, host, settings);
    }
  } catch (error) {
    // This is about the client's own certificate, and is thrown before anything is sent.
    if (!(error instanceof WeakSignatureError)) throw error;
  }
  return await runtimeTlsClient(socket, host, settings);
};

/** Normalizes a host for certificate matching: no brackets, IPv6 zone or trailing dot. */
const normalizeHost = (host: string) => host.replace(/^\[|\]$/g, "").replace(/%.*$|\.$/, "");

/**
 * Runs the handshake, and resolves once the server's certificate chain is verified (unless
 * `skipsVerification` is set). Otherwise it closes the connection and rejects with `TlsError`.
 */
export async function secureAsClient(
  socket: Socket,
  host: string,
  settings: TlsClientSettings,
  engine: TlsClientEngine = preferredEngine,
): Promise<SecuredSocket> {
  try {
    const name = normalizeHost(host);
    // OpenSSL skips the check for an empty name, and treats a leading dot as a wildcard.
    if (/^(?:\.|$)/.test(name)) throw new TlsError(`"${host}" is not a valid host name for TLS`);
    return await engine(socket, name, settings);
  } catch (error) {
    closeSocket(socket);
    if (error instanceof TlsError) throw error;
    throw new TlsError(`TLS handshake failed: ${(error as Error).message}`, { cause: error });
  }
}

/** Client-side TLS using the system's OpenSSL. */
export function opensslTlsClient(library: Libssl): TlsClientEngine {
  /** Keyed by the settings as JSON. `lru-cache` would add 30 kB to the client libraries. */
  const contexts = new Map<string, OpensslContext>();
  const contextFor = (settings: TlsClientSettings) => {
    const key = JSON.stringify(settings);
    const cached = contexts.get(key);
    if (cached !== undefined) return cached;
    const authorities = settings.skipsVerification
      ? null
      : settings.authorities ?? defaultAuthorities();
    const context = OpensslContext.forClient(library, settings, authorities);
    if (contexts.size === CONTEXTS_MAX) {
      const [[oldestKey, oldest]] = contexts;
      contexts.delete(oldestKey);
      oldest.retire();
    }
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
