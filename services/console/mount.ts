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
  http2: {
    key: "takhin.grpc.address",
    async open(serviceHost) {
      const { openGrpc } = await import("./grpc/handlers.ts");
      return openGrpc(serviceHost);
    },
  },
};
