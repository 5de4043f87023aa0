/** Rebuilds the node's HTTP requests for the services, and returns their responses. */
import { inNextIteration } from "../../../lib/async/clock.ts";
import { type Channel, ignoreClosed } from "../../../lib/ipc/channel.ts";
import type { HttpServiceHandler, ServiceSocket } from "../../../services/host.ts";
import type { HeaderList, NodeCalls, RequestHead, ResponseHead, ServiceName } from "../protocol.ts";
import type { RemoteHost } from "./remote_host.ts";

const NO_BYTES = new Uint8Array(0);

/** Returns the chunk if it needs no I/O, and otherwise null. */
function ifImmediate<T>(read: Promise<T>): Promise<T | null> {
  // A failed read is reported when the stream reaches it.
  const later = new Promise<null>((resolve) => inNextIteration(() => resolve(null)));
  return Promise.race([read.catch(() => null), later]);
}

class ResponseBody {
  /** At most two reads. */
  private readonly readAhead: Promise<ReadableStreamReadResult<Uint8Array>>[] = [];

  constructor(private readonly reader: ReadableStreamDefaultReader<Uint8Array>) {}

  /** Returns the body if it is a single chunk in memory, which gets a Content-Length and saves two calls. */
  async complete(): Promise<Uint8Array | null> {
    const peek = () => {
      this.readAhead.push(this.reader.read());
      return ifImmediate(this.readAhead.at(-1)!);
    };
    const first = await peek();
    if (first === null) return null;
    if (first.done) return NO_BYTES;
    return (await peek())?.done ? first.value : null;
  }

  async read(): Promise<Uint8Array | undefined> {
    return (await (this.readAhead.shift() ?? this.reader.read())).value;
  }

  /** Canceling fails only if the stream has failed, which its reader has reported or no longer needs. */
  cancel(): Promise<void> {
    return this.reader.cancel().catch(() => {});
  }
}

class Exchange {
  readonly abort = new AbortController();
  readonly trailers = new Headers();
  body: ResponseBody | null = null;
  socket: RemoteSocket | null = null;
  /** Resolves when the handler has returned or failed. */
  readonly handled = Promise.withResolvers<void>();

  constructor(readonly releaseCredential: () => void) {}

  async end(): Promise<void> {
    this.abort.abort();
    await this.handled.promise;
    this.socket?.closed();
    await this.body?.cancel();
    this.releaseCredential();
  }
}

export class ChildExchanges {
  /** The node limits their number. */
  private readonly open = new Map<number, Exchange>();

  constructor(
    private readonly channel: Channel<NodeCalls>,
    private readonly host: RemoteHost,
    private readonly handlerOf: (service: ServiceName) => Promise<HttpServiceHandler>,
  ) {}

  async handle(id: number, head: RequestHead): Promise<[ResponseHead, Uint8Array]> {
    const { credentials } = this.host;
    credentials.markRevoked(head.revoked);
    const caller = credentials.callerOf(head.caller);
    const exchange = new Exchange(credentials.hold(caller));
    this.open.set(id, exchange);
    let upgraded: Response | null = null;
    const upgradeWebSocket = () => ({
      socket: exchange.socket = new RemoteSocket(this.channel, id),
      response: upgraded = new Response(null),
    });
    try {
      const { trailers, abort } = exchange;
      const context = {
        caller,
        base: head.base,
        url: new URL(head.url),
        trailers,
        upgradeWebSocket,
      };
      const handler = await this.handlerOf(head.service);
      const response = await handler.handle(this.requestOf(id, head, abort.signal), context);
      const respond = (
        body: ResponseHead["body"],
        bytes: Uint8Array = NO_BYTES,
      ): [ResponseHead, Uint8Array] => [
        { status: response.status, headers: [...response.headers], trailers: [...trailers], body },
        bytes,
      ];
      if (response === upgraded) return respond("webSocket");
      if (response.body === null) return respond("none");
      exchange.body = new ResponseBody(response.body.getReader());
      const bytes = await exchange.body.complete();
      return bytes === null ? respond("stream") : respond("complete", bytes);
    } finally {
      exchange.handled.resolve();
    }
  }

  private requestOf(id: number, head: RequestHead, signal: AbortSignal): Request {
    const { channel } = this;
    // Nothing is read ahead, because the node admits a body only when its handler starts to read it.
    const body = !head.hasBody ? null : new ReadableStream<Uint8Array>({
      async pull(controller) {
        const chunk = await channel.call("readRequest", id);
        if (chunk === null) controller.close();
        else controller.enqueue(chunk);
      },
      cancel: () => channel.notify("cancelRequest", id),
    }, { highWaterMark: 0 });
    // The constructor rejects some methods that clients can send, and a GET with a body.
    const request = new Request(head.url, { method: "POST", headers: head.headers, body });
    return Object.defineProperties(request, {
      method: { value: head.method },
      signal: { value: signal },
    });
  }

  async readResponse(id: number): Promise<Uint8Array | HeaderList> {
    const exchange = this.open.get(id);
    if (exchange === undefined) throw new Error("the response was canceled");
    return await exchange.body!.read() ?? [...exchange.trailers];
  }

  socket(id: number): RemoteSocket | null {
    return this.open.get(id)?.socket ?? null;
  }

  abort(id: number): void {
    this.open.get(id)?.abort.abort();
  }

  end(id: number): void {
    void this.open.get(id)?.end();
    this.open.delete(id);
  }

  endAll(): void {
    for (const id of this.open.keys()) this.end(id);
  }
}

/** A service's end of a WebSocket that the node holds. */
class RemoteSocket implements ServiceSocket {
  readyState: number = WebSocket.CONNECTING;
  /** The characters that the node has not acknowledged. It does so once its own buffer has drained. */
  bufferedAmount = 0;
  onmessage: ServiceSocket["onmessage"] = null;
  onclose: ServiceSocket["onclose"] = null;

  constructor(private readonly channel: Channel<NodeCalls>, private readonly exchange: number) {}

  send(text: string): void {
    const { length } = text;
    this.bufferedAmount += length;
    this.channel.call("socketSend", this.exchange, text)
      .then(() => this.bufferedAmount -= length, ignoreClosed);
  }

  close(code: number, reason: string): void {
    if (this.readyState !== WebSocket.OPEN) return;
    this.readyState = WebSocket.CLOSING;
    this.channel.notify("socketClose", this.exchange, code, reason);
  }

  opened(): void {
    this.readyState = WebSocket.OPEN;
  }

  closed(): void {
    this.readyState = WebSocket.CLOSED;
    this.onclose?.();
  }
}
