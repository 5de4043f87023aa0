/** Registers the REST proxy as an HTTP service of the node. */
import type { HttpService } from "../host.ts";

export const PROXY: HttpService = {
  path: "/proxy",
  dedicatedAddress: { key: "takhin.proxy.address", portOffset: 2 },
  takesStreams: /\/v3\/clusters\/[^/]+\/topics\/[^/]+\/records\/*$/,
  async open(serviceHost) {
    const { RestProxy } = await import("./proxy.ts");
    return new RestProxy(serviceHost);
  },
};
