/** One HTTP request and its response, with streamed bodies and an inactivity timeout. */
import { Buffer } from "node:buffer";
import type { Clock, Timer } from "../../async/clock.ts";
import { concatenate } from "../../bytes.ts";
import type { HttpConnection } from "./connection.ts";
import type { ConnectionPool } from "./connection_pool.ts";
import { type BodyOptions, type HttpResponse, readResponse } from "./response_reader.ts";

export interface ExchangeRequest extends BodyOptions {
  readonly method: string;
  readonly url: URL;
  /** A proxy needs the absolute URL in the request line (RFC 9112, section 3.2.2). */
  readonly isProxied?: boolean;
  /** They are sent as they are, so they must be valid, and include the host and the body's length. */
  readonly headers: Readonly<Record<string, string>>;
  /** The default is UTF-8, in which S3 signs headers. */
  readonly encoding?: "latin1";
  readonly body: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
}

export type ExchangeResponse = HttpResponse;

/** Each completed write counts as progress, so a slow upload of a large chunk does not time out. */
const WRITE_BYTES_MAX = 256 * 1024;

function encodeHead({ method, url, headers, isProxied, encoding }: ExchangeRequest): Uint8Array {
  const fields = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`).join("");
  const target = (isProxied ? url.origin : "") + url.pathname + url.search;
  return Buffer.from(`${method} ${target} HTTP/1.1\r\n${fields}\r\n`, encoding);
}

export class Exchange {
  /** Whether a reused connection broke before any response, as it does if it was closed while idle. */
  wasConnectionStale = false;

  private readonly outcome = Promise.withResolvers<ExchangeResponse>();
  private readonly connecting = new AbortController();
  private connection: HttpConnection | null = null;
  private timer: Timer | null = null;
  private lastProgressMs = 0;
  private isSent = false;
  private state: "new" | "running" | "settled" = "new";

  constructor(
    private readonly request: ExchangeRequest,
    private readonly clock: Clock,
    private readonly timeoutMs: number,
  ) {}

  /** After this settles, `target` is no longer written to. */
  run(pool: ConnectionPool): Promise<ExchangeResponse> {
    this.state = "running";
    this.recordProgress();
    this.watch();
    this.exchange(pool).catch((error) => this.abort(error));
    return this.outcome.promise;
  }

  /** Closes the connection, unless the exchange is already settled. */
  cancel(): void {
    this.abort(new Error("the request was canceled"));
  }

  private async exchange(pool: ConnectionPool): Promise<void> {
    const reused = pool.reuse();
    const connection = reused ?? await pool.connect(this.connecting.signal);
    if (this.state === "settled") return connection.close();
    this.connection = connection;
    connection.onProgress = () => this.recordProgress();
    // The server can respond before it has read the body, so both directions run concurrently.
    this.send(connection).catch((error) => this.abort(error));
    try {
      if (!await connection.fill()) throw new Error("the server closed the connection");
    } catch (error) {
      this.wasConnectionStale = reused !== null && this.state === "running";
      throw error;
    }
    const { response, isReusable } = await readResponse(connection, this.request);
    if (!this.settle()) return;
    // The idle connection must not retain this exchange and its buffers.
    connection.onProgress = null;
    // A server that rejects a body without reading it may close the connection without notice.
    const isBodyRejected = response.status >= 300 && "content-length" in this.request.headers;
    if (isReusable && this.isSent && !isBodyRejected) pool.release(connection);
    else connection.close();
    this.outcome.resolve(response);
  }

  private abort(error: Error): void {
    if (!this.settle()) return;
    this.connecting.abort();
    this.connection?.close();
    this.outcome.reject(error);
  }

  /** Returns false unless the exchange was running. */
  private settle(): boolean {
    if (this.state !== "running") return false;
    this.state = "settled";
    this.timer?.cancel();
    return true;
  }

  private recordProgress(): void {
    this.lastProgressMs = this.clock.monotonic();
  }

  private watch(): void {
    const remainingMs = this.lastProgressMs + this.timeoutMs - this.clock.monotonic();
    if (remainingMs > 0) this.timer = this.clock.schedule(remainingMs, () => this.watch());
    else this.abort(new Error(`timed out after ${this.timeoutMs} ms without progress`));
  }

  /** Waits for each write, because the body may reuse the chunk's memory. Throws the body's errors. */
  private async send(connection: HttpConnection): Promise<void> {
    // After a failed write, the read returns either the server's response or the connection's error.
    const write = (bytes: Uint8Array) =>
      connection.write(bytes).then(() => this.state === "running", () => false);
    let head: Uint8Array | null = encodeHead(this.request);
    for await (const chunk of this.request.body) {
      for (let from = 0; from < chunk.length; from += WRITE_BYTES_MAX) {
        const part = chunk.subarray(from, from + WRITE_BYTES_MAX);
        // A small request is sent in one write, so the server cannot respond in the middle of it.
        if (!await write(head === null ? part : concatenate([head, part]))) return;
        head = null;
      }
    }
    this.isSent = head === null || await write(head);
  }
}
