/** API 62, BrokerRegistration: a broker that has started tells the controller of itself (KIP-500, KIP-631). */
import { BrokerRegistration } from "../../protocol/messages/62_broker_registration.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const brokerRegistration = apiHandler({
  api: BrokerRegistration,
  handle(request, { services: { controller, brokerWatch, nodeId }, client }) {
    const { brokerId, logDirs } = request;
    // The lock on this node's own folder has shown that no earlier process of it lives.
    const isAlive = brokerId === nodeId
      ? !client.isOwnNode
      : brokerWatch.isAlive(brokerId, logDirs);
    return controller.registerBroker(request, isAlive);
  },
  failed({ code, message }, { brokerId }, { services: { logger } }) {
    // The answer has no room for it.
    if (message !== null) logger.warn("a broker is not registered", { broker: brokerId, message });
    return { errorCode: code };
  },
});
