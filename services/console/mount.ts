/**
 * The console service: the web console at `/`, the REST API at `/api/v1`, and its gRPC equivalent.
 */
import type { HttpService } from "../host.ts";

export const CONSOLE: HttpService = {
  path: "",
  takesUploads: /^\/api\/v1\/topics\/[^/]+\/import$/,
  async open(serviceHost) {
    const { openConsole } = await import("./http/app.ts");
    return openConsole(serviceHost);
  },
  /** The page is served without authentication, because it contains the login form. */
  async handleUnauthenticated(request, location) {
    if (request.method !== "GET" && request.method !== "HEAD") return null;
    const { servePage } = await import("./http/page.ts");
    return await servePage(request, location);
  },
  http2: {
    key: "takhin.grpc.address",
    async open(serviceHost) {
      const { openGrpc } = await import("./grpc/handlers.ts");
      return openGrpc(serviceHost);
    },
  },
};
