/** The settings and results of TLS, for servers and clients. */
import type { Socket } from "../net/sockets.ts";

/** What may be negotiated. */
export interface TlsPolicy {
  readonly minVersion: "TLSv1.2" | "TLSv1.3";
  readonly maxVersion: "TLSv1.2" | "TLSv1.3";
  /** Names from `CIPHER_SUITES`, in order of preference; all of them if absent. */
  readonly cipherSuites?: readonly string[];
}

export interface TlsClientSettings extends Partial<TlsPolicy> {
  /** The CAs that may sign the server's certificate, as PEM; null for the default CAs. */
  readonly authorities: string | null;
  /** The client's own key and certificates, as PEM; null if it has none. */
  readonly identity: { readonly key: string; readonly certificates: string } | null;
  /** Whether the certificate must be valid for the host that the client connects to. */
  readonly checksHost: boolean;
}

export interface TlsSettings extends TlsPolicy {
  /** As PEM. */
  readonly key: string;
  readonly certificates: string;
  /** Who may sign clients' certificates; null where no client is asked for one. */
  readonly clientAuthorities: string | null;
  /** Whether a client without such a certificate is refused. */
  readonly requiresCertificate: boolean;
}

/** A TLS handshake or connection failed; the message says why. */
export class TlsError extends Error {
  override name = "TlsError";
}

export const SERVER_CLOSED =
  "the server closed the connection during the TLS handshake; check that its listener uses TLS";

/** A connection under TLS, once both sides agree. */
export interface SecuredSocket extends Socket {
  /** The certificate that the other side has shown, as DER, and whether somebody trusted has signed it. */
  readonly peer: { readonly certificate: Uint8Array; readonly isTrusted: boolean } | null;
}

/** Runs a client's handshake and verifies the server. Rejects with `TlsError`. */
export type TlsClientEngine = (
  socket: Socket,
  host: string,
  settings: TlsClientSettings,
) => Promise<SecuredSocket>;

/** What does handshakes. */
export interface TlsEngine {
  /** New connections get this from now on. Throws where it cannot be used, and keeps the old. */
  renew(settings: TlsSettings): void;
  /**
   * Agrees on keys with a client that has begun with `hello`. Rejects with `TlsError`; the connection is then
   * closed by the caller, also while this is under way.
   */
  shake(socket: Socket, hello: Uint8Array): Promise<SecuredSocket>;
}
