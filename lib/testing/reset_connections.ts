/** Imitates the health checks of HAProxy and keepalived, which end with a reset. */
import { once } from "node:events";
import { connect } from "node:net";

/** Opens connections to a loopback port, and resets each one. */
export async function resetConnections(port: number, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const socket = connect(port, "127.0.0.1");
    await once(socket, "connect");
    await once(socket.resetAndDestroy(), "close");
  }
}
