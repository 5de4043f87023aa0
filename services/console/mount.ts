/** The console: the page at `/`, the REST API below `/api/v1`, and the same by gRPC. */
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
