/**
 * Serves the gRPC services: over Connect and gRPC-web on the HTTP listener, and over native gRPC on
 * a dedicated listener.
 */
import { type ConnectRouterOptions, createConnectRouter } from "@connectrpc/connect";
import {
  type UniversalHandler,
  universalServerRequestFromFetch,
  universalServerResponseToFetch,
} from "@connectrpc/connect/protocol";
import { compressionBrotli, compressionGzip } from "@connectrpc/connect-node";
import type { Caller, ExchangeContext, HttpServiceHandler, ServiceHost } from "../../host.ts";
import type { Operation } from "../http/operation.ts";
import { OPERATIONS } from "../http/routes/mod.ts";
import { contextValuesFor } from "./caller_value.ts";
import { addServices } from "./services.ts";

/** The maximum size of a request message. */
const READ_BYTES_MAX = 16 * 1024 * 1024;

/** Streams `first` and the rest of `body`. Calls `onEnd` just before the stream closes. */
function resumed(
  first: IteratorResult<Uint8Array>,
  body: AsyncIterator<Uint8Array>,
  onEnd: () => void,
): ReadableStream<Uint8Array> {
  let buffered: IteratorResult<Uint8Array> | null = first;
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = buffered ?? await body.next();
      buffered = null;
      if (!done) return controller.enqueue(value);
      onEnd();
      controller.close();
    },
    cancel: async () => void await body.return?.(),
  }, { highWaterMark: 0 });
}

export class GrpcHandlers implements HttpServiceHandler {
  private readonly byPath: ReadonlyMap<string, UniversalHandler>;
  private readonly nativeByPath: ReadonlyMap<string, UniversalHandler>;
  /** Aborts open streams at shutdown. */
  private readonly shutdown = new AbortController();

  constructor(serviceHost: ServiceHost, operations: readonly Operation[]) {
    const options = {
      readMaxBytes: READ_BYTES_MAX,
      shutdownSignal: this.shutdown.signal,
      // The default decoder would replace invalid bytes in record data with U+FFFD.
      jsonOptions: {
        ignoreUnknownFields: true,
        textDecoder: new TextDecoder("utf-8", { fatal: true }),
      },
    };
    const handlersOf = (protocols: ConnectRouterOptions) => {
      const router = createConnectRouter({ ...options, ...protocols });
      addServices(router, serviceHost, operations);
      return new Map(router.handlers.map((handler) => [handler.requestPath, handler]));
    };
    this.byPath = handlersOf({ grpc: false });
    this.nativeByPath = handlersOf({ acceptCompression: [compressionGzip, compressionBrotli] });
  }

  /** Handles a Connect or gRPC-web request. Returns null if the method is unknown. */
  async respond(path: string, request: Request, caller: Caller): Promise<Response | null> {
    const handler = this.byPath.get(path);
    if (handler === undefined) return null;
    const universal = universalServerRequestFromFetch(request, {});
    const response = await handler({ ...universal, contextValues: contextValuesFor(caller) });
    return universalServerResponseToFetch(response);
  }

  /** Handles a request to the dedicated listener. */
  async handle(request: Request, { url, caller, trailers }: ExchangeContext): Promise<Response> {
    const handler = this.nativeByPath.get(url.pathname);
    if (handler === undefined) return new Response(null, { status: 404 });
    const universal = universalServerRequestFromFetch(request, { httpVersion: "2.0" });
    const response = await handler({ ...universal, contextValues: contextValuesFor(caller) });
    const copyTrailers = () =>
      response.trailer?.forEach((value, name) => trailers.set(name, value));
    const chunks = response.body?.[Symbol.asyncIterator]();
    if (chunks === undefined) copyTrailers();
    // The headers are complete only after the first chunk.
    const body = chunks && resumed(await chunks.next(), chunks, copyTrailers);
    return new Response(body, { status: response.status, headers: response.header });
  }

  close(): void {
    this.shutdown.abort();
  }
}

export function openGrpc(serviceHost: ServiceHost): GrpcHandlers {
  return new GrpcHandlers(serviceHost, OPERATIONS);
}
