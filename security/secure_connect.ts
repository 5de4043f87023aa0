/**
 * Wraps `Connect` so that TLS and SASL authentication complete before the connection is returned.
 */
import type { Random } from "../lib/random.ts";
import type { Connect, SessionSocket, Socket } from "../lib/net/sockets.ts";
import { secureAsClient, type TlsClientSettings } from "../lib/tls/tls_client.ts";
import { TlsError } from "../lib/tls/tls_settings.ts";
import { closeSocket } from "../lib/tls/tls_stream.ts";
import type { Authenticate } from "../peers/sasl_session.ts";
import { authenticateClient, type SaslCredentials } from "./sasl/client_authentication.ts";
import { kerberosExchange } from "./sasl/kerberos_client.ts";
import { SocketTransport } from "./sasl/socket_transport.ts";

export interface ClientSecurity {
  /** Null for a plaintext connection. */
  readonly tls: TlsClientSettings | null;
  /** Provides the SASL credentials for each connection. Null if SASL is not used. */
  readonly credentials: (() => SaslCredentials | Promise<SaslCredentials>) | null;
}

export interface SecurityFailure {
  readonly step: "tls" | "authentication";
  readonly error: unknown;
}

/**
 * In TLS 1.3 the client's handshake is complete before the server has checked the client's
 * certificate, so a rejection shows only in the first read.
 */
function watchFirstRead(socket: Socket, report: (error: unknown) => void): void {
  const read = socket.read.bind(socket);
  const close = socket.close.bind(socket);
  let isClosed = false;
  socket.close = () => {
    isClosed = true;
    close();
  };
  socket.read = (target) => {
    socket.read = read;
    const first = read(target);
    const fail = (reason: string) => {
      if (!isClosed) {
        report(new Error(`${reason}; the server may have rejected this client's certificate`));
      }
    };
    first.then(
      (length) => length === null && fail("the connection was closed after the handshake"),
      (error) => fail(error.message),
    );
    return first;
  };
}

/**
 * Returns a `Connect` whose connections are ready for requests. `report` is called for TLS and
 * authentication failures, but not if the server is unreachable.
 */
export function secureConnect(
  connect: Connect,
  { tls, credentials }: ClientSecurity,
  random: Random,
  report: (failure: SecurityFailure) => void = () => {},
): Connect {
  if (tls === null && credentials === null) return connect;
  return async (options) => {
    const { hostname, signal } = options;
    const plain = await connect(options);
    // Closing the connection aborts any pending read.
    const abort = () => closeSocket(plain);
    signal?.addEventListener("abort", abort);
    // A failed TLS handshake closes the connection itself.
    let open: SessionSocket | null = tls === null ? plain : null;
    try {
      const socket: SessionSocket = open ??= await secureAsClient(plain, hostname, tls!);
      if (credentials === null) {
        watchFirstRead(socket, (error) => report({ step: "tls", error }));
        return socket;
      }
      const authenticate: Authenticate = async (transport) => {
        const login = await credentials();
        const exchange = login.mechanism === "GSSAPI"
          ? kerberosExchange(login, hostname)
          : undefined;
        return await authenticateClient(transport, login, random, exchange);
      };
      const sessionMs = await authenticate(new SocketTransport(socket));
      return sessionMs === 0 ? socket : Object.assign(socket, { sessionMs, authenticate });
    } catch (error) {
      const step = open === null || error instanceof TlsError ? "tls" : "authentication";
      report({ step, error: signal?.aborted ? signal.reason : error });
      if (open !== null) closeSocket(open);
      if (signal?.aborted) throw signal.reason;
      throw error;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  };
}
