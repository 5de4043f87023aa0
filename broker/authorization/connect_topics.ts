/** Reserves Connect's topics for the brokers if there is no authorizer to do so (ADR 22). */
import { CONNECT_TOPICS } from "../../config/internal_topics.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { claimedNodeId } from "../lifecycle/node_client_id.ts";
import { interBrokerListener } from "../network/listeners.ts";

/**
 * Whether the topic is one of Connect's, and the client is not a broker. Only the listener and the
 * client ID can identify another broker. Returns false if there is an authorizer, which decides.
 */
export function isReservedTopic(topic: string, context: RequestContext): boolean {
  const { services: { authorizer, config, image, nodeId }, client, clientId } = context;
  if (authorizer !== null || client.isNode || !CONNECT_TOPICS.includes(topic)) return false;
  const id = claimedNodeId(clientId);
  const isOtherBroker = id !== null && id !== nodeId && image.brokers.has(id);
  return !isOtherBroker || client.listener !== interBrokerListener(config);
}
