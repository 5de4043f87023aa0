/**
 * Wraps `Connect` so that TLS and SASL authentication complete before the connection is returned.
 */
import type { Random } from "../lib/random.ts";
import type { Connect, SessionSocket, Socket } from "../lib/net/sockets.ts";
import { secureAsClient, type TlsClientSettings } from "../lib/tls/tls_client.ts";
import { TlsError } from "../lib/tls/tls_settings.ts";
import { closeSocket } from "../lib/tls/tls_stream.ts";
import { decodeFrame, encodeFrame } from "../peers/frames.ts";
import { Writer } from "../protocol/codec/writer.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import {
  authenticateClient,
  type SaslCredentials,
  type SaslTransport,
} from "./sasl/client_authentication.ts";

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

/** The maximum size of a SASL response. */
const RESPONSE_BYTES_MAX = 1024 * 1024;

/** Sends one request at a time on a socket that has no read loop yet. */
class SocketTransport implements SaslTransport {
  private correlationId = 0;

  constructor(private readonly socket: Socket) {}

  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const writer = new Writer();
    const header = { correlationId: this.correlationId++, clientId: null };
    encodeFrame(api, version, header, body, writer);
    const bytes = writer.copy();
    for (let sent = 0; sent < bytes.length;) {
      sent += await this.socket.write(bytes.subarray(sent));
    }
    const length = new DataView((await this.read(4)).buffer).getInt32(0);
    if (length < 4 || length > RESPONSE_BYTES_MAX) {
      throw new Error(`invalid response size during authentication: ${length} bytes`);
    }
    return decodeFrame(api, version, await this.read(length));
  }

  private async read(length: number): Promise<Uint8Array<ArrayBuffer>> {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length;) {
      const read = await this.socket.read(bytes.subarray(at));
      if (read === null) throw new Error("the server closed the connection during authentication");
      at += read;
    }
    return bytes;
  }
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
      const sessionMs = await authenticateClient(
        new SocketTransport(socket),
        await credentials(),
        random,
        hostname,
      );
      return sessionMs === 0 ? socket : Object.assign(socket, { sessionMs });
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
