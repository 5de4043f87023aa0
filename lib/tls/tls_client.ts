/** Client-side TLS over an existing connection. */
import { libssl } from "./libssl.ts";
import { WeakSignatureError } from "./openssl_context.ts";
import { opensslTlsClient } from "./openssl_tls_client.ts";
import { runtimeTlsClient } from "./runtime_tls_client.ts";
import type { Socket } from "../net/sockets.ts";
import {
  type SecuredSocket,
  type TlsClientEngine,
  type TlsClientSettings,
  TlsError,
} from "./tls_settings.ts";
import { closeSocket } from "./tls_stream.ts";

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
