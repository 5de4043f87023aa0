/**
 * Kafka Connect's REST API. It is served under `/connect` on the node's HTTP address, and at the root of
 * a dedicated address like that of a Connect worker.
 */
import { hasDefaultConnectAddress } from "../../config/broker/connect.ts";
import type { HttpService } from "../host.ts";

export const CONNECT: HttpService = {
  path: "/connect",
  dedicatedAddress: {
    key: "takhin.connect.address",
    portOffset: 3,
    hasDefault: hasDefaultConnectAddress,
  },
  async open(serviceHost) {
    const { openConnectApp } = await import("./http/app.ts");
    return openConnectApp(serviceHost);
  },
};
