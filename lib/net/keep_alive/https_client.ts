/** Posts to one HTTPS URL over keep-alive connections, which saves a TLS handshake per request. */
import { systemClock } from "../../async/clock.ts";
import { headersFor, HttpClientError } from "../http_client.ts";
import { ConnectionPool } from "./connection_pool.ts";
import { Exchange, type ExchangeRequest, type ExchangeResponse } from "./exchange.ts";

export interface PostRequest {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array<ArrayBuffer>;
  /** For the whole exchange. */
  readonly timeoutMs: number;
  /** A larger body is not read, and the response has none. */
  readonly bodyBytesMax: number;
  readonly signal: AbortSignal;
}

export class HttpsClient {
  private readonly pool: ConnectionPool;

  /** `truststore` has the CAs that replace the default ones, as PEM. */
  constructor(private readonly url: URL, truststore: string | null) {
    this.pool = new ConnectionPool(url, () => Promise.resolve(truststore), systemClock);
  }

  /**
   * Follows no redirect. If the server closes a reused connection without a response, the request is sent again,
   * so it must be safe to repeat. Rejects with `HttpClientError`.
   */
  async post(post: PostRequest): Promise<ExchangeResponse> {
    const { url } = this;
    const { timeoutMs, bodyBytesMax } = post;
    const headers = headersFor(url, post);
    const request: ExchangeRequest = {
      method: "POST",
      url,
      headers,
      body: [post.body],
      bodyBytesMax,
    };
    let exchange: Exchange | null = null;
    let reason: string | null = null;
    const cancel = (message: string) => {
      reason ??= message;
      exchange?.cancel();
    };
    const onAbort = () => cancel("the request was canceled");
    const timer = systemClock.schedule(timeoutMs, () => cancel(`timed out after ${timeoutMs} ms`));
    post.signal.addEventListener("abort", onAbort);
    if (post.signal.aborted) onAbort();
    try {
      // Each stale connection is closed, so this ends with a new one at the latest.
      while (reason === null) {
        exchange = new Exchange(request, systemClock, timeoutMs);
        try {
          return await exchange.run(this.pool);
        } catch (error) {
          if (!exchange.wasConnectionStale) reason ??= (error as Error).message;
        }
      }
      throw new HttpClientError(`request to ${url.origin} failed: ${reason}`);
    } finally {
      timer.cancel();
      post.signal.removeEventListener("abort", onAbort);
    }
  }

  close(): void {
    this.pool.close();
  }
}
