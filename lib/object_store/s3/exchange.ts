/** One HTTP request and its response, with streamed bodies and an inactivity timeout. */
import {
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request as nodeRequest,
} from "node:http";
import type { Clock, Timer } from "../../async/clock.ts";
import { concatenate } from "../../bytes.ts";
import type { ConnectionPool, PooledRequestOptions } from "./connection_pool.ts";

export interface ExchangeRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /** Receives the body of a successful response, if the body has exactly this length. */
  readonly target?: Uint8Array;
  /** The limit for any other body of a successful response. */
  readonly bodyBytesMax: number;
}

export interface ExchangeResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** `target` itself if it was filled. Null if the body is over the limit. */
  readonly body: Uint8Array | null;
}

/** Each completed write counts as progress, so a slow upload of a large chunk does not time out. */
const WRITE_BYTES_MAX = 256 * 1024;
const ERROR_BODY_BYTES_MAX = 64 * 1024;

export class Exchange {
  /** Whether a reused connection broke before any response, as it does if it was closed while idle. */
  wasConnectionStale = false;

  private readonly outcome = Promise.withResolvers<ExchangeResponse>();
  private readonly connecting = new AbortController();
  private outgoing: ClientRequest | null = null;
  private timer: Timer | null = null;
  private lastProgressMs = 0;
  private isSent = false;
  private hasResponse = false;
  private isSettled = false;

  constructor(
    private readonly request: ExchangeRequest,
    private readonly clock: Clock,
    private readonly timeoutMs: number,
  ) {}

  /** After this settles, `target` is no longer written to. */
  run(agent: ConnectionPool): Promise<ExchangeResponse> {
    const { method, url, headers } = this.request;
    const options: PooledRequestOptions = {
      agent,
      method,
      path: url.pathname + url.search,
      headers,
      connectSignal: this.connecting.signal,
    };
    const outgoing = this.outgoing = nodeRequest(options, (response) => this.receive(response));
    this.recordProgress();
    this.watch();
    const onBroken = (error: Error) => {
      if (this.isSettled) return;
      this.wasConnectionStale = agent.hasReusedConnection(outgoing) && !this.hasResponse;
      this.abort(error);
    };
    outgoing.on("error", onBroken);
    outgoing.on("close", () => {
      if (!this.hasResponse) onBroken(new Error("the server closed the connection"));
    });
    this.send(outgoing).catch((error) => this.abort(error));
    return this.outcome.promise;
  }

  /** Closes the connection, unless the exchange is already settled. */
  cancel(): void {
    this.abort(new Error("the request was canceled"));
  }

  private abort(error: Error): void {
    if (this.outgoing !== null && this.settle(false)) this.outcome.reject(error);
  }

  /** Returns false if the exchange is already settled. */
  private settle(isReusable: boolean): boolean {
    if (this.isSettled) return false;
    this.isSettled = true;
    this.timer?.cancel();
    if (!isReusable) {
      this.connecting.abort();
      this.outgoing?.destroy();
    }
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

  /** Waits for each write, because the body may reuse the chunk's memory. */
  private async send(outgoing: ClientRequest): Promise<void> {
    for await (const chunk of this.request.body) {
      for (let from = 0; from < chunk.length && !this.isSettled; from += WRITE_BYTES_MAX) {
        const part = chunk.subarray(from, from + WRITE_BYTES_MAX);
        // A failed write is reported by the request's "error" event.
        const written = new Promise((resolve) => outgoing.write(part, resolve));
        await Promise.race([written, this.outcome.promise]);
        this.recordProgress();
      }
      if (this.isSettled) return;
    }
    this.isSent = true;
    outgoing.end();
  }

  private receive(response: IncomingMessage): void {
    this.hasResponse = true;
    this.recordProgress();
    const { headers, statusCode: status = 0 } = response;
    const { target, bodyBytesMax } = this.request;
    const isSuccess = status >= 200 && status < 300;
    const declared = Number(headers["content-length"] ?? target?.length ?? 0);
    const sink = isSuccess && declared === target?.length ? target : null;
    const limit = sink?.length ?? (isSuccess ? bodyBytesMax : ERROR_BODY_BYTES_MAX);
    const chunks: Uint8Array[] = [];
    let length = 0;
    const finish = (body: Uint8Array | null) => {
      if (this.settle(body !== null && this.isSent)) {
        this.outcome.resolve({ status, headers, body });
      }
    };
    const onIncomplete = () => this.abort(new Error("the response is incomplete"));
    response.on("data", (chunk: Uint8Array) => {
      if (this.isSettled) return;
      if (length + chunk.length > limit) return finish(null);
      if (sink === null) chunks.push(new Uint8Array(chunk));
      else sink.set(chunk, length);
      length += chunk.length;
      this.recordProgress();
    });
    response.on("end", () => {
      if (!response.complete || (sink !== null && length < sink.length)) onIncomplete();
      else finish(sink ?? concatenate(chunks));
    });
    response.on("error", onIncomplete);
    if (isSuccess && declared > limit) finish(null);
  }
}
