/**
 * Keeps Kafka clients from writing connector configs if there is no authorizer. Such a record would make
 * the brokers open connections and files, even if their HTTP addresses are unreachable or disabled.
 */
import type { RequestContext } from "../dispatch/api_handler.ts";
import { nodeClientId } from "../lifecycle/node_client_id.ts";
import { interBrokerListener } from "../network/listeners.ts";

/** Without ACLs, only the listener and the client ID identify another broker. */
export function mayWriteConnectConfigs({ services, client, clientId }: RequestContext): boolean {
  const { authorizer, config, image, nodeId } = services;
  if (authorizer !== null || client.isNode) return true;
  return client.listener === interBrokerListener(config) &&
    image.brokers.keys().some((id) => id !== nodeId && clientId === nodeClientId(id));
}
