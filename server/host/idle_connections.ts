/** A pool of idle connections to other nodes. Connecting takes longer than most requests. */
import type { PeerConnection } from "../../peers/peer_connections.ts";

/** Per node. */
const IDLE_MAX = 32;

interface Address {
  readonly host: string;
  readonly port: number;
}

const keyOf = ({ host, port }: Address) => `${host}:${port}`;

export class IdleConnections {
  private readonly idle = new Map<string, PeerConnection[]>();
  private isClosed = false;

  take(address: Address): PeerConnection | null {
    const idle = this.idle.get(keyOf(address)) ?? [];
    for (let last = idle.pop(); last !== undefined; last = idle.pop()) {
      if (!last.isClosed) return last;
    }
    return null;
  }

  release(address: Address, connection: PeerConnection): void {
    const key = keyOf(address);
    const idle = this.idle.get(key) ?? [];
    if (this.isClosed || connection.isClosed || idle.length >= IDLE_MAX) return connection.close();
    idle.push(connection);
    this.idle.set(key, idle);
  }

  clear(): void {
    for (const each of [...this.idle.values()].flat()) each.close();
    this.idle.clear();
  }

  close(): void {
    this.isClosed = true;
    this.clear();
  }
}
