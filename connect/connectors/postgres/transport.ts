/** Opens the TCP connection to PostgreSQL and negotiates TLS, with the `sslmode` rules of libpq. */
import type { Socket } from "../../../lib/net/sockets.ts";
import { secureAsClient, type TlsClientSettings } from "../../../lib/tls/tls_client.ts";
import { closeSocket } from "../../../lib/tls/tls_stream.ts";
import { FatalError } from "../../data/errors.ts";

export const SSL_MODES = [
  "disable",
  "allow",
  "prefer",
  "require",
  "verify-ca",
  "verify-full",
] as const;

export type SslMode = (typeof SSL_MODES)[number];

export interface ServerAddress {
  /** A host name or IP address. It is never taken as the path of a Unix socket. */
  readonly host: string;
  readonly port: number;
  readonly sslMode: SslMode;
  /** The trusted CAs as PEM (default: the system's). With them, `require` acts as `verify-ca`. */
  readonly authorities?: string | null;
  readonly identity?: TlsClientSettings["identity"];
}

const SSL_REQUEST = Uint8Array.fromHex("0000000804d2162f");
const TLS_ACCEPTED = 0x53;
const TLS_DECLINED = 0x4e;

async function negotiateTls(socket: Socket, address: ServerAddress): Promise<Socket> {
  const { host, sslMode, authorities = null, identity = null } = address;
  await socket.write(SSL_REQUEST);
  // Reading one byte leaves any injected plaintext to fail the handshake (CVE-2021-23222).
  const response = new Uint8Array(1);
  await socket.read(response);
  if (response[0] === TLS_DECLINED) {
    if (sslMode === "prefer" || sslMode === "allow") return socket;
    throw new FatalError(`the server does not support TLS, which sslmode ${sslMode} requires`);
  }
  if (response[0] !== TLS_ACCEPTED) throw new Error("no valid response to the TLS request");
  // The modes below `verify-ca` are defined to encrypt without authenticating the server.
  const verifies = sslMode.startsWith("verify") || (sslMode === "require" && authorities !== null);
  // The system's CAs sign certificates for anyone, so they prove nothing without the host name.
  const checksHost = sslMode === "verify-full" || (verifies && authorities === null);
  const settings = { authorities, identity, checksHost };
  return await secureAsClient(socket, host, { ...settings, skipsVerification: !verifies });
}

/** Rejects with `FatalError` if the server lacks TLS and `sslMode` requires it. */
export async function openTransport(
  address: ServerAddress,
  requestsTls: boolean,
  signal: AbortSignal,
): Promise<Socket> {
  const hostname = address.host.replace(/^\[|\]$/g, "");
  const socket = await Deno.connect({ hostname, port: address.port, signal });
  const abort = () => closeSocket(socket);
  signal.addEventListener("abort", abort);
  try {
    signal.throwIfAborted();
    socket.setNoDelay(true);
    socket.setKeepAlive(true);
    return requestsTls ? await negotiateTls(socket, address) : socket;
  } catch (error) {
    closeSocket(socket);
    throw error;
  } finally {
    signal.removeEventListener("abort", abort);
  }
}
