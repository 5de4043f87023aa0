/**
 * Sets the options of a new connection. macOS throws if the peer has already disconnected. That is not an
 * error here, because the first read or write detects it, and closes the socket.
 */
import type { Socket } from "./sockets.ts";

export function setSocketOptions(
  socket: Pick<Socket, "setNoDelay" | "setKeepAlive">,
  { keepAlive }: { readonly keepAlive: boolean },
): void {
  try {
    socket.setNoDelay(true);
    if (keepAlive) socket.setKeepAlive(true);
  } catch {
    // The peer has disconnected.
  }
}
