/** Configs of a broker are described and altered by that broker only. */
import { KafkaError } from "../../protocol/errors.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import type { Services } from "../dispatch/services.ts";

/** Checks that a resource's name is this node's id. Throws INVALID_REQUEST. */
export function requireThisNode(name: string, { nodeId }: Services): void {
  requireNodeId(name);
  if (Number(name) === nodeId) return;
  throw new KafkaError("INVALID_REQUEST", `This is node ${nodeId}, not ${name}`);
}

function requireNodeId(name: string): void {
  if (/^[+-]?\d+$/.test(name)) return;
  throw new KafkaError("INVALID_REQUEST", `Node id must be an integer, but it is: ${name}`);
}

/**
 * Whether this node is the broker that has to check a change of a broker's configs, or of all brokers' where
 * no name is given. The controller is told of it by the one that has. Throws INVALID_REQUEST for others.
 */
export function isAddressedBroker(name: string, { client, services }: RequestContext): boolean {
  if (client.role === "broker") {
    if (name !== "") requireThisNode(name, services);
    return true;
  }
  if (name !== "") requireNodeId(name);
  return false;
}
