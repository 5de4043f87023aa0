/** Where a node has the REST proxy. */
import type { HttpService } from "../host.ts";

export const PROXY: HttpService = {
  path: "/proxy",
  own: { key: "takhin.proxy.address", portStep: 2 },
  takesStreams: /\/v3\/clusters\/[^/]+\/topics\/[^/]+\/records\/*$/,
  async open(surface) {
    const { RestProxy } = await import("./proxy.ts");
    return new RestProxy(surface);
  },
};
