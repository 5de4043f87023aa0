/** Posts to one URL, and retries after connection errors and temporary failures. */
import { HttpClient, HttpClientError } from "../../../lib/net/http_client.ts";
import { RetriableError, type TaskContext } from "../../../sdk/connect/mod.ts";
import type { HTTP_KEYS } from "./config.ts";

/** Large enough for a token response. A larger body is not read. */
const RESPONSE_BYTES_MAX = 64 * 1024;
/** A task must not be blocked for so long that it leaves its consumer group. */
const RETRY_AFTER_MS_MAX = 120_000;

export interface Timing {
  /** Unix time in milliseconds. */
  now(): number;
  /** Resolves early if the task must stop. */
  sleep(ms: number): Promise<void>;
}

export type HttpContext = TaskContext<typeof HTTP_KEYS> & Timing;

export interface Post {
  /** Called for each attempt, because a token may expire between two. */
  readonly headers: () => Promise<Readonly<Record<string, string>>>;
  readonly body: Uint8Array<ArrayBuffer>;
  /** Statuses that are returned to the caller even if they are retriable. */
  readonly finalStatuses?: readonly number[];
}

export interface Reply {
  readonly status: number;
  readonly retryAfter: string | null;
  /** It is empty if it exceeds `RESPONSE_BYTES_MAX`. */
  readonly body: Uint8Array;
}

export const isRetriable = (status: number): boolean =>
  [408, 425, 429].includes(status) || status >= 500;

/** Retry-After has seconds or a date (RFC 9110). */
export function retryAfterMs({ retryAfter }: Reply, nowMs: number): number {
  const text = retryAfter ?? "";
  const delayMs = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - nowMs;
  return delayMs > 0 ? Math.min(delayMs, RETRY_AFTER_MS_MAX) : 0;
}

export class Endpoint {
  private readonly url: URL;
  private readonly client: HttpClient;

  constructor(url: string, private readonly context: HttpContext) {
    this.url = new URL(url);
    const truststore = context.config["http.ssl.truststore.certificates"] || null;
    this.client = new HttpClient({ truststore });
  }

  close(): void {
    this.client.close();
  }

  /** Messages omit the path, because a webhook's path is often its secret. */
  describe(status: number): string {
    return `${this.url.origin} responded with status ${status}`;
  }

  /** Returns the reason if no response arrived. */
  private async attempt({ headers, body }: Post): Promise<Reply | string> {
    const { config, signal } = this.context;
    try {
      const response = await this.client.request(this.url, {
        method: "POST",
        headers: await headers(),
        body,
        timeoutMs: config["http.timeout"] * 1000,
        bodyBytesMax: RESPONSE_BYTES_MAX,
        dropsLargeBody: true,
        followsRedirects: false,
        signal,
      });
      const retryAfter = response.headers.get("retry-after");
      return { status: response.status, retryAfter, body: await response.bytes() };
    } catch (error) {
      if (!(error instanceof HttpClientError)) throw error;
      return error.message.replaceAll(this.url.origin + this.url.pathname, this.url.origin);
    }
  }

  /** Returns the first response that is not retriable. Throws `RetriableError` after the last retry. */
  async post(post: Post): Promise<Reply> {
    const { config, log, signal } = this.context;
    for (let retries = 0; !signal.aborted; retries++) {
      const result = await this.attempt(post);
      const hasResponse = typeof result !== "string";
      if (
        hasResponse && (!isRetriable(result.status) || post.finalStatuses?.includes(result.status))
      ) {
        return result;
      }
      if (signal.aborted) break;
      const reason = hasResponse ? this.describe(result.status) : result;
      const requestedMs = hasResponse ? retryAfterMs(result, this.context.now()) : 0;
      if (retries >= config["max.retries"]) {
        // The restarted task would not know that the server has requested a delay.
        if (requestedMs > 0) await this.context.sleep(requestedMs);
        throw new RetriableError(`${reason} (max.retries=${config["max.retries"]})`);
      }
      const delayMs = Math.max(requestedMs, config["retry.backoff.ms"]);
      log.warn("retrying an HTTP request", { reason, delayMs });
      await this.context.sleep(delayMs);
    }
    throw new RetriableError(`the task stopped during a request to ${this.url.origin}`);
  }
}
