/** Connects a TLS client and a TLS server over loopback, and reports what each side saw. */
import { systemClock } from "../async/clock.ts";
import { libssl } from "../tls/libssl.ts";
import { OpensslTls } from "../tls/openssl_tls.ts";
import { opensslTlsClient } from "../tls/tls_client.ts";
import { RuntimeTls } from "../tls/runtime_tls.ts";
import { runtimeTlsClient } from "../tls/runtime_tls_client.ts";
import type { Socket } from "../net/sockets.ts";
import { TlsServer } from "../tls/tls_server.ts";
import type {
  SecuredSocket,
  TlsClientEngine,
  TlsEngine,
  TlsSettings,
} from "../tls/tls_settings.ts";

export interface Engine {
  readonly name: string;
  readonly client: TlsClientEngine;
  readonly server: (settings: TlsSettings) => TlsEngine;
}

const library = libssl();

/** The engines available on this machine. */
export const ENGINES: readonly Engine[] = [
  ...library === null ? [] : [{
    name: "OpenSSL",
    client: opensslTlsClient(library),
    server: (settings: TlsSettings) => new OpensslTls(library, settings),
  }],
  {
    name: "runtime",
    client: runtimeTlsClient,
    server: (settings) => new RuntimeTls(settings, systemClock),
  },
];

export const serverSettings = (key: string, certificates: string): TlsSettings => ({
  key,
  certificates,
  clientAuthorities: null,
  requiresCertificate: false,
  minVersion: "TLSv1.2",
  maxVersion: "TLSv1.3",
});

export interface Exchange {
  /** How many bytes of application data reached the server. */
  readonly received: number;
  readonly peer: SecuredSocket["peer"];
  readonly clientError: string | null;
  readonly serverError: string | null;
}

const RESPONSE = new TextEncoder().encode("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n");

/** Runs `client` against a server that accepts one connection, and responds as HTTP would. */
export async function exchange(
  settings: TlsSettings,
  engine: TlsEngine,
  client: (port: number) => Promise<unknown>,
): Promise<Exchange> {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  let received = 0;
  let peer: SecuredSocket["peer"] = null;
  const serve = async () => {
    const plain = await listener.accept();
    plain.setNoDelay(true);
    const socket = await new TlsServer(settings, systemClock, [], engine).secure(plain);
    try {
      peer = socket.peer;
      received = await socket.read(new Uint8Array(4096)) ?? 0;
      if (received > 0) await socket.write(RESPONSE);
    } finally {
      socket.close();
    }
  };
  const [serverError, clientError] = await Promise.all(
    [serve(), client(listener.addr.port)].map((side) => side.then(() => null, String)),
  );
  return { received, peer, clientError, serverError };
}

/** A client that sends a password as soon as `secure` resolves. */
export const sendingPassword =
  (secure: (socket: Socket) => Promise<Socket>) => async (port: number) => {
    const plain = await Deno.connect({ hostname: "127.0.0.1", port });
    plain.setNoDelay(true);
    const socket = await secure(plain);
    try {
      await socket.write(new TextEncoder().encode("password"));
      await socket.read(new Uint8Array(RESPONSE.length));
    } finally {
      socket.close();
    }
  };
