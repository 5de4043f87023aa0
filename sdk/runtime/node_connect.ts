/** TCP and TLS connections on Node.js and Bun. Deno must not use this TLS client (ADR 15). */
import { connect as connectTcp, isIP, type Socket as Stream } from "node:net";
import { checkServerIdentity, connect as connectTls } from "node:tls";
import type { Connect, Socket } from "../../lib/net/sockets.ts";
import type { TlsOptions } from "../connection.d.ts";

class StreamSocket implements Socket {
  private readonly chunks: AsyncIterator<Uint8Array>;
  private rest: Uint8Array = new Uint8Array(0);
  readonly localAddr: Socket["localAddr"];
  readonly remoteAddr: Socket["remoteAddr"];

  constructor(private readonly stream: Stream) {
    this.chunks = stream[Symbol.asyncIterator]();
    const transport = "tcp";
    this.localAddr = { transport, hostname: stream.localAddress!, port: stream.localPort! };
    this.remoteAddr = { transport, hostname: stream.remoteAddress!, port: stream.remotePort! };
  }

  async read(target: Uint8Array): Promise<number | null> {
    if (this.rest.length === 0) {
      const { done, value } = await this.chunks.next();
      if (done) return null;
      this.rest = value;
    }
    const length = Math.min(target.length, this.rest.length);
    target.set(this.rest.subarray(0, length));
    this.rest = this.rest.subarray(length);
    return length;
  }

  write(bytes: Uint8Array): Promise<number> {
    return new Promise((resolve, reject) => {
      this.stream.write(bytes, (error) => error ? reject(error) : resolve(bytes.length));
    });
  }

  setNoDelay(isOn?: boolean): void {
    this.stream.setNoDelay(isOn);
  }

  setKeepAlive(isOn?: boolean): void {
    this.stream.setKeepAlive(isOn);
  }

  close(): void {
    this.stream.destroy();
  }
}

export function nodeConnect(tls: TlsOptions | null, unref = false): Connect {
  return ({ hostname: host, port, signal }) =>
    new Promise((resolve, reject) => {
      const name = tls?.servername ?? host;
      const stream = tls === null ? connectTcp({ host, port }) : connectTls({
        host,
        port,
        // SNI does not allow IP addresses (RFC 6066).
        ...isIP(name) === 0 ? { servername: name } : {},
        ...name === host
          ? {}
          : { checkServerIdentity: (_, peer) => checkServerIdentity(name, peer) },
        ca: tls.ca,
        cert: tls.cert,
        key: tls.key,
        rejectUnauthorized: true,
      });
      const fail = (error: Error) => {
        reject(error);
        stream.destroy();
      };
      const abort = () => fail(signal!.reason);
      signal?.addEventListener("abort", abort);
      // The listener stays, because an error without one would end the process. Reads report later errors.
      stream.on("error", (error: Error) => {
        // If a host has several addresses, the error has no message of its own.
        fail(error instanceof AggregateError ? error.errors.at(-1) : error);
      });
      stream.once("close", () => reject(new Error("the broker closed the connection")));
      stream.once(tls === null ? "connect" : "secureConnect", () => {
        signal?.removeEventListener("abort", abort);
        if (unref) stream.unref();
        resolve(new StreamSocket(stream));
      });
    });
}
