/** The keep-alive connections to one origin. */
import type { Clock, Timer } from "../../async/clock.ts";
import { setSocketOptions } from "../socket_options.ts";
import type { Socket } from "../sockets.ts";
import { HttpConnection } from "./connection.ts";

/** The callers bound the number of concurrent requests, and so of busy connections. */
const IDLE_CONNECTIONS_MAX = 32;
/** Shorter than the 20 seconds after which Amazon S3 closes an idle connection. */
export const IDLE_TIMEOUT_MS = 15_000;
const LINE_BYTES_MAX = 16 * 1024;

export class ConnectionPool {
  /** From least to most recently used, with their timeouts. */
  private readonly idle = new Map<HttpConnection, Timer>();
  private isClosed = false;

  constructor(
    private readonly open: (
      signal: AbortSignal,
    ) => Promise<{ socket: Socket; plain: Deno.TcpConn }>,
    private readonly clock: Clock,
    private readonly lineBytesMax = LINE_BYTES_MAX,
  ) {}

  /** Returns null if no connection is idle. */
  reuse(): HttpConnection | null {
    const connection = [...this.idle.keys()].at(-1);
    if (connection === undefined) return null;
    this.remove(connection);
    connection.plain.ref();
    return connection;
  }

  async connect(signal: AbortSignal): Promise<HttpConnection> {
    const { socket, plain } = await this.open(signal);
    setSocketOptions(plain, { keepAlive: false });
    return new HttpConnection(socket, plain, this.lineBytesMax);
  }

  /** Accepts a connection whose response was read completely. It does not keep the process alive. */
  release(connection: HttpConnection): void {
    if (this.isClosed || this.idle.size === IDLE_CONNECTIONS_MAX || connection.hasUnread) {
      return connection.close();
    }
    const discard = () => {
      if (this.remove(connection)) connection.close();
    };
    this.idle.set(connection, this.clock.schedule(IDLE_TIMEOUT_MS, discard));
    connection.plain.unref();
    // Input or an error makes an idle connection unusable. After a reuse, this reads the response.
    connection.fill().then(discard, discard);
  }

  private remove(connection: HttpConnection): boolean {
    this.idle.get(connection)?.cancel();
    return this.idle.delete(connection);
  }

  close(): void {
    this.isClosed = true;
    for (const connection of this.idle.keys()) {
      this.remove(connection);
      connection.close();
    }
  }
}
