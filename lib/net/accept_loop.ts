/**
 * The accept loop of every listener. It backs off only if a retry would fail too. Health checks often end with
 * a reset, which fails one accept and must not delay the connections behind it.
 */
import { errorCodeOf, isOutOfDescriptors } from "../fs/files.ts";
import { setSocketOptions } from "./socket_options.ts";
import type { Socket } from "./sockets.ts";

/** The backoff after a shortage or a persistent error. */
export const ACCEPT_BACKOFF_MS = 100;

/** An unknown error is persistent once it has occurred more often than this without an accepted connection. */
export const UNKNOWN_ERRORS_MAX = 100;

/** After this many lost connections in a row, the loop yields for `YIELD_MS`. */
export const LOST_CONNECTIONS_MAX = 100;
export const YIELD_MS = 1;

/** The last two are Winsock's WSAEMFILE and WSAENOBUFS. */
const SHORTAGE = /^(?:ENOBUFS|ENOMEM|WSAEMFILE|WSAENOBUFS|os error 100(?:24|55))$/;

function isShortage(error: unknown): boolean {
  return isOutOfDescriptors(error) || SHORTAGE.test(errorCodeOf(error));
}

/** The runtime queries the peer's address after `accept`, which fails if the peer has sent a reset. */
function isLostConnection(error: unknown): boolean {
  const { NotConnected, ConnectionAborted, ConnectionReset } = Deno.errors;
  return [NotConnected, ConnectionAborted, ConnectionReset].some((kind) => error instanceof kind) ||
    (Deno.build.os === "darwin" && errorCodeOf(error) === "EINVAL");
}

export interface AcceptLoopOptions<S extends Socket> {
  readonly listener: { accept(): Promise<S> };
  /** The loop ends once this is false. Closing the listener must make it false. */
  readonly isOpen: () => boolean;
  /** Returns a promise if no connection may be accepted until it resolves. */
  readonly waitForSlot?: () => Promise<void> | null;
  /** Takes over a connection. The next accept waits for it. If it throws, the socket is closed. */
  readonly handle: (socket: S) => Promise<void> | void;
  readonly sleep: (ms: number) => Promise<void>;
  readonly warn: (error: unknown) => void;
}

export async function runAcceptLoop<S extends Socket>(
  options: AcceptLoopOptions<S>,
): Promise<void> {
  const { listener, isOpen, waitForSlot, sleep, warn } = options;
  let lostConnections = 0;
  let unknownErrors = 0;
  while (isOpen()) {
    const slot = waitForSlot?.() ?? null;
    if (slot !== null) {
      await slot;
      continue;
    }
    try {
      const socket = await listener.accept();
      lostConnections = unknownErrors = 0;
      await handOver(socket, options);
    } catch (error) {
      if (!isOpen()) return;
      if (isLostConnection(error)) {
        if (++lostConnections % LOST_CONNECTIONS_MAX === 0) await sleep(YIELD_MS);
      } else if (isShortage(error) || ++unknownErrors > UNKNOWN_ERRORS_MAX) {
        warn(error);
        await sleep(ACCEPT_BACKOFF_MS);
      }
    }
  }
}

async function handOver<S extends Socket>(socket: S, options: AcceptLoopOptions<S>): Promise<void> {
  try {
    setSocketOptions(socket, { keepAlive: true });
    await options.handle(socket);
  } catch (error) {
    options.warn(error);
    socket.close();
  }
}
