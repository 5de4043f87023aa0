/** The server's side of TLS by the runtime's `node:tls`, where the system has nothing faster. */
import { createServer, type Server, type TlsOptions, type TLSSocket } from "node:tls";
import { afterSockets, type Clock } from "../async/clock.ts";
import {
  certificateProblem,
  checkCipherSuite,
  peerChain,
  policyOptions,
} from "./runtime_tls_checks.ts";
import type { Socket } from "../net/sockets.ts";
import { type SecuredSocket, type TlsEngine, TlsError, type TlsSettings } from "./tls_settings.ts";
import { streamOver, TlsSocket } from "./tls_stream.ts";

/** One handshake at a time, so that it is known whose has succeeded. */
interface Place {
  readonly server: Server;
  readonly settings: TlsSettings;
  /** Whether a handshake is under way, or was given up and may still fail. */
  isTaken: boolean;
}

const makePlace = (settings: TlsSettings, protocols: readonly string[]): Place => ({
  server: createServer({
    ...optionsOf(settings),
    ...protocols.length === 0 ? {} : { ALPNProtocols: [...protocols] },
  }),
  settings,
  isTaken: false,
});

function optionsOf(settings: TlsSettings): TlsOptions {
  const { key, certificates, clientAuthorities, requiresCertificate } = settings;
  const own = { key, cert: certificates, ...policyOptions(settings) };
  if (clientAuthorities === null) return own;
  const rejectUnauthorized = requiresCertificate;
  return { ...own, requestCert: true, rejectUnauthorized, ca: clientAuthorities };
}

export class RuntimeTls implements TlsEngine {
  private readonly free: Place[] = [];

  /** `protocols` are what clients may ask for (ALPN, RFC 7301). Throws where key and certificates cannot be used. */
  constructor(
    private settings: TlsSettings,
    private readonly clock: Clock,
    private readonly protocols: readonly string[] = [],
  ) {
    this.free.push(makePlace(settings, protocols));
  }

  renew(settings: TlsSettings): void {
    const place = makePlace(settings, this.protocols);
    this.settings = settings;
    this.free.splice(0, Infinity, place);
  }

  async shake(socket: Socket, hello: Uint8Array): Promise<TlsSocket> {
    const place = this.free.pop() ?? makePlace(this.settings, this.protocols);
    try {
      return await this.shakeAt(place, socket, hello);
    } finally {
      if (place.settings === this.settings && !place.isTaken) this.free.push(place);
    }
  }

  /** Returns the client's certificate. Throws `TlsError` if the client must be rejected. */
  private verify(tls: TLSSocket, settings: TlsSettings): SecuredSocket["peer"] {
    checkCipherSuite(tls, settings);
    const { clientAuthorities, requiresCertificate } = settings;
    if (clientAuthorities === null) return null;
    const chain = peerChain(tls);
    if (chain.length === 0) {
      if (requiresCertificate) throw new TlsError("the client presented no certificate");
      return null;
    }
    const expected = { purpose: "client", host: null, nowMs: this.clock.now() } as const;
    const problem = certificateProblem(tls, chain, clientAuthorities, expected);
    if (problem !== null && requiresCertificate) {
      throw new TlsError(`the client's certificate is refused: ${problem}`);
    }
    return { certificate: chain[0], isTrusted: problem === null };
  }

  private shakeAt(place: Place, socket: Socket, hello: Uint8Array): Promise<TlsSocket> {
    const { server } = place;
    place.isTaken = true;
    return new Promise((resolve, reject) => {
      const end = () => {
        server.removeAllListeners("secureConnection");
        server.removeAllListeners("tlsClientError");
        place.isTaken = false;
      };
      server.once("secureConnection", (tls: TLSSocket) => {
        end();
        try {
          resolve(new TlsSocket(tls, socket, this.verify(tls, place.settings)));
        } catch (error) {
          tls.on("error", () => {}); // The caller gets the first error.
          tls.destroy();
          reject(error);
        }
      });
      server.once("tlsClientError", (error: Error) => {
        end();
        reject(new TlsError(`TLS handshake failed: ${error.message}`));
      });
      // What the client said last may tell more, and comes first. Its place is not used again: it may still fail.
      const left = () =>
        afterSockets(this.clock, () => {
          reject(new TlsError("the client left during the TLS handshake"));
        });
      server.emit("connection", streamOver(socket, hello, left));
    });
  }
}
