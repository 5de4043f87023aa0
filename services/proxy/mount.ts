/** Where a node has the REST proxy. */
import type { Mount } from "../../server/service_host.ts";

export const PROXY: Mount = {
  path: "/proxy",
  own: { key: "takhin.proxy.address", portStep: 2 },
  takesStreams: /\/v3\/clusters\/[^/]+\/topics\/[^/]+\/records\/*$/,
  async open(surface) {
    const { RestProxy } = await import("./proxy.ts");
    return new RestProxy(surface);
  },
};
