/**
 * API 63, BrokerHeartbeat: a broker renews its session, and requests unfencing or shutdown
 * (KIP-631, KIP-858).
 */
import { BrokerHeartbeat } from "../../protocol/messages/63_broker_heartbeat.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const brokerHeartbeat = apiHandler({
  api: BrokerHeartbeat,
  handle(request, { services: { controller, heartbeatManager }, client }) {
    const { brokerId, brokerEpoch } = request;
    heartbeatManager.onHeartbeat(brokerId, brokerEpoch);
    client.onDisconnected ??= () => heartbeatManager.connectionLost(brokerId, brokerEpoch);
    return controller.heartbeat(request);
  },
  failed: ({ code }) => ({ errorCode: code }),
});
