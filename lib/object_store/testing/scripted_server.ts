/** An HTTP server on loopback, for responses that the emulators of the stores do not produce. */
import { ManualClock } from "../../testing/manual_clock.ts";
import { closeSocket } from "../../tls/tls_stream.ts";
import { utf8 } from "./store_suite.ts";

/** Raw bytes to send, or a function that takes over the connection. */
export type Reply = string | ((connection: Deno.TcpConn) => unknown);

export const reply = (status: number, body = "", headers = 'etag: "1"\r\n') =>
  `HTTP/1.1 ${status} X\r\ncontent-length: ${body.length}\r\n${headers}\r\n${body}`;
export const hangUp: Reply = closeSocket;
export const ignore: Reply = () => {};

/** Answers each request with the next of `replies`, and owns a store that connects to it. */
export class ScriptedServer<Store extends { close(): void }> implements Disposable {
  readonly requests: string[] = [];
  readonly connections: Deno.TcpConn[] = [];
  readonly clock = new ManualClock();
  readonly store: Store;
  readonly endpoint: string;
  closedByClient = 0;
  private readonly listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });

  constructor(
    readonly replies: Reply[],
    openStore: (endpoint: string, clock: ManualClock) => Store,
    scheme = "http",
  ) {
    this.endpoint = `${scheme}://127.0.0.1:${this.listener.addr.port}`;
    this.store = openStore(this.endpoint, this.clock);
    this.accept();
  }

  private async accept(): Promise<void> {
    for await (const connection of this.listener) {
      this.connections.push(connection);
      // The tests close connections from both ends at any time.
      this.serve(connection).catch(() => closeSocket(connection));
    }
  }

  private async serve(connection: Deno.TcpConn): Promise<void> {
    const buffer = new Uint8Array(64 * 1024);
    let text = "";
    for (let read; (read = await connection.read(buffer)) !== null;) {
      text += new TextDecoder("latin1").decode(buffer.subarray(0, read));
      const headEnd = text.indexOf("\r\n\r\n");
      const bodyBytes = Number(/content-length: (\d+)/i.exec(text)?.[1] ?? 0);
      if (headEnd < 0 || text.length < headEnd + 4 + bodyBytes) continue;
      this.requests.push(text);
      text = "";
      const next = this.replies.shift()!;
      await (typeof next === "string" ? connection.write(utf8(next)) : next(connection));
    }
    this.closedByClient++;
  }

  [Symbol.dispose](): void {
    this.store.close();
    this.listener.close();
    this.connections.forEach(closeSocket);
  }
}
