/**
 * Serves the gRPC services: over Connect and gRPC-web on the HTTP listener, and over native gRPC on
 * a dedicated listener.
 */
import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import { createConnectRouter } from "@connectrpc/connect";
import {
  type UniversalHandler,
  universalServerRequestFromFetch,
  universalServerResponseToFetch,
} from "@connectrpc/connect/protocol";
import { connectNodeAdapter } from "@connectrpc/connect-node";
import type { Caller, ServiceHost } from "../../host.ts";
import type { Operation } from "../http/operation.ts";
import { OPERATIONS } from "../http/routes/mod.ts";
import { contextValuesFor } from "./caller_value.ts";
import { addServices } from "./services.ts";

/** The maximum size of a request message. */
const READ_BYTES_MAX = 16 * 1024 * 1024;

export class GrpcHandlers {
  private readonly byPath: ReadonlyMap<string, UniversalHandler>;
  private readonly native: (request: Http2ServerRequest, response: Http2ServerResponse) => void;
  private readonly callers = new WeakMap<object, Caller>();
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
    const router = createConnectRouter({ ...options, grpc: false });
    addServices(router, serviceHost, operations);
    this.byPath = new Map(router.handlers.map((handler) => [handler.requestPath, handler]));
    this.native = connectNodeAdapter({
      ...options,
      routes: (router) => addServices(router, serviceHost, operations),
      contextValues: (request) => contextValuesFor(this.callers.get(request)!),
    });
  }

  /** Handles a Connect or gRPC-web request. Returns null if the method is unknown. */
  async respond(path: string, request: Request, caller: Caller): Promise<Response | null> {
    const handler = this.byPath.get(path);
    if (handler === undefined) return null;
    const universal = universalServerRequestFromFetch(request, {});
    const response = await handler({ ...universal, contextValues: contextValuesFor(caller) });
    return universalServerResponseToFetch(response);
  }

  handle(request: Http2ServerRequest, response: Http2ServerResponse, caller: Caller): void {
    this.callers.set(request, caller);
    this.native(request, response);
  }

  close(): void {
    this.shutdown.abort();
  }
}

export function openGrpc(serviceHost: ServiceHost): GrpcHandlers {
  return new GrpcHandlers(serviceHost, OPERATIONS);
}
