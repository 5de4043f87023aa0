/**
 * Kafka Connect's REST API. It is served under `/connect` on the node's HTTP address, and at the root of
 * a dedicated address like that of a Connect worker.
 */
import type { HttpService } from "../host.ts";

export const CONNECT: HttpService = {
  path: "/connect",
  dedicatedAddress: { key: "takhin.connect.address", portOffset: 3 },
  async open(serviceHost) {
    const { openConnectApp } = await import("./http/app.ts");
    return openConnectApp(serviceHost);
  },
};
