/**
 * The console service: the web console at `/`, the REST API at `/api/v1`, and its gRPC equivalent.
 */
import type { HttpService } from "../host.ts";

export const CONSOLE: HttpService = {
  path: "",
  takesUploads: /^\/api\/v1\/topics\/[^/]+\/import$/,
  async open(surface) {
    const { openConsole } = await import("./http/app.ts");
    return openConsole(surface);
  },
  http2: {
    key: "takhin.grpc.address",
    async open(surface) {
      const { openGrpc } = await import("./grpc/handlers.ts");
      return openGrpc(surface);
    },
  },
};
