/** Forwards authenticated HTTP requests to the service process, and streams their bodies both ways. */
import type { Clock } from "../../../lib/async/clock.ts";
import { type Channel, ChannelClosedError } from "../../../lib/ipc/channel.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { BodyAbortedError } from "../../../lib/net/body_aborted.ts";
import { withBody } from "../../../lib/net/get_request_body.ts";
import type { HttpContext } from "../../../services/host.ts";
import { errorResponse } from "../../http/responses.ts";
import type { ChildCalls, HeaderList, ServiceName } from "../protocol.ts";
import type { CredentialTable } from "./credentials.ts";
import { SocketRelay } from "./socket_relay.ts";

/** Includes the requests of clients that have disconnected, which a blocked process has not yet seen. */
const EXCHANGES_MAX = 20_000;

/** The runtime buffers the fragments of a WebSocket message without a limit. Control frames count too. */
const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;

const CREDENTIAL_HEADERS: ReadonlySet<string> = new Set([
  "authorization",
  "proxy-authorization",
  "cookie",
  "x-api-key",
]);

export interface ForwardedContext extends HttpContext {
  readonly service: ServiceName;
  /** Resolves when the response is sent or the client disconnects. */
  readonly ended: Promise<void>;
  /** Reports a disconnect before the response, if `ended` does not. */
  readonly disconnected?: AbortSignal;
  /** Disconnects the client, if a failed response does not. */
  readonly abort?: () => void;
  /** Disconnects the client if it sends more than `bytes` before the next call. */
  readonly limitInput?: (bytes: number) => void;
  /** Receives the trailers before the response body ends. */
  readonly trailers?: Headers;
}

interface Exchange {
  readonly request: Request;
  reader: ReadableStreamDefaultReader<Uint8Array> | null;
  socket: SocketRelay | null;
}

export interface NodeExchangesOptions {
  readonly channel: Channel<ChildCalls>;
  readonly credentials: CredentialTable;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class NodeExchanges {
  private readonly open = new Map<number, Exchange>();
  private lastId = 0;

  constructor(private readonly options: NodeExchangesOptions) {}

  /** Rejects with the error of the service's handler, or with `ChannelClosedError`. */
  async forward(request: Request, context: ForwardedContext): Promise<Response> {
    if (this.open.size >= EXCHANGES_MAX) {
      const message = `More than ${EXCHANGES_MAX} requests are in flight. Retry later.`;
      return errorResponse(503, message, { "retry-after": "1" });
    }
    const { channel, credentials } = this.options;
    const { service, base, url, caller, ended, disconnected, trailers } = context;
    const { method } = request;
    const headers = [...request.headers].filter(([name]) => !CREDENTIAL_HEADERS.has(name));
    // The runtime hides the body of a GET until `withBody` is called.
    const hasBody = method === "GET" || request.body !== null;
    const id = ++this.lastId;
    const exchange: Exchange = { request, reader: null, socket: null };
    this.open.set(id, exchange);
    const handled = channel.call("handle", id, {
      ...{ service, method, url: url.href, base, headers, hasBody },
      caller: credentials.issue(caller),
      revoked: credentials.revokedOf(caller),
    });
    void ended.then(() => channel.notify("endExchange", id));
    void Promise.allSettled([ended, handled]).then(() => this.open.delete(id));
    const abort = () => channel.notify("abortRequest", id);
    if (disconnected?.aborted) abort();
    disconnected?.addEventListener("abort", abort);
    const [{ body, ...head }, bytes] = await handled
      .finally(() => disconnected?.removeEventListener("abort", abort));
    const setTrailers = (list: HeaderList) => {
      for (const [name, value] of list) trailers?.append(name, value);
    };
    if (body === "webSocket") return this.upgrade(id, exchange, context);
    if (body === "stream") {
      // After a failed response, the runtime keeps the connection open until the request body ends.
      const onExit = () => {
        if (exchange.reader !== null) context.abort?.();
      };
      return new Response(this.responseStream(id, setTrailers, onExit), head);
    }
    setTrailers(head.trailers);
    return new Response(body === "none" ? null : bytes as Uint8Array<ArrayBuffer>, head);
  }

  private responseStream(
    id: number,
    onEnd: (trailers: HeaderList) => void,
    onExit: () => void,
  ): ReadableStream {
    const { channel } = this.options;
    return new ReadableStream<Uint8Array>({
      async pull(controller) {
        const next = await channel.call("readResponse", id).catch((error) => {
          if (!(error instanceof ChannelClosedError)) throw error;
          onExit();
          // The runtime prints the reason, with a stack trace if it is an Error.
          throw "The service process exited; the response is incomplete.";
        });
        if (next instanceof Uint8Array) return controller.enqueue(next);
        onEnd(next);
        controller.close();
      },
      cancel: () => channel.notify("endExchange", id),
    }, { highWaterMark: 0 });
  }

  private upgrade(id: number, exchange: Exchange, { limitInput }: ForwardedContext): Response {
    const { channel, clock, logger } = this.options;
    let upgrade: Deno.WebSocketUpgrade;
    try {
      upgrade = Deno.upgradeWebSocket(exchange.request);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      return errorResponse(400, `Invalid WebSocket handshake: ${error.message}.`);
    }
    exchange.socket = new SocketRelay(upgrade.socket, channel, id, clock, logger);
    const expectMessage = () => limitInput?.(MESSAGE_BYTES_MAX);
    expectMessage();
    upgrade.socket.addEventListener("message", expectMessage);
    upgrade.socket.onclose = () => channel.notify("endExchange", id);
    return upgrade.response;
  }

  private readerOf(exchange: Exchange): Exchange["reader"] {
    return exchange.reader ??= withBody(exchange.request).body?.getReader() ?? null;
  }

  async readRequest(id: number): Promise<Uint8Array | null> {
    const exchange = this.open.get(id);
    // A truncated body must not look complete.
    if (exchange === undefined) throw new BodyAbortedError("The request body is incomplete.");
    return (await this.readerOf(exchange)?.read())?.value ?? null;
  }

  cancelRequest(id: number): void {
    // Canceling fails if the client has already disconnected.
    this.open.get(id)?.reader?.cancel().catch(() => {});
  }

  socket(id: number): SocketRelay | null {
    return this.open.get(id)?.socket ?? null;
  }

  /** Called when the service process has exited. */
  failAll(): void {
    for (const [id, { socket }] of this.open) {
      socket?.fail();
      this.cancelRequest(id);
    }
  }
}
