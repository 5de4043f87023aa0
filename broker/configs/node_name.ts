/** A broker's configs can be described and altered only through that broker. */
import { KafkaError } from "../../protocol/errors.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import type { Services } from "../dispatch/services.ts";

/** Checks that a resource name is this node's ID. Throws INVALID_REQUEST. */
export function requireThisNode(name: string, { nodeId }: Services): void {
  requireNodeId(name);
  if (Number(name) === nodeId) return;
  throw new KafkaError(
    "INVALID_REQUEST",
    `Unexpected broker id, expected ${nodeId}, but received ${name}`,
  );
}

/**
 * Like `requireThisNode`, with the messages of Kafka's DescribeConfigs. `alternative` follows the
 * expected ID in the message.
 */
export function requireDescribedBroker(name: string, { nodeId }: Services, alternative = ""): void {
  requireNodeId(name, "Broker");
  if (Number(name) === nodeId) return;
  throw new KafkaError(
    "INVALID_REQUEST",
    `Unexpected broker id, expected ${nodeId}${alternative} but received ${name}`,
  );
}

function requireNodeId(name: string, subject: "Node" | "Broker" = "Node"): void {
  if (/^[+-]?\d+$/.test(name)) return;
  throw new KafkaError("INVALID_REQUEST", `${subject} id must be an integer, but it is: ${name}`);
}

/**
 * Whether this node must validate a broker config change, which is cluster-wide if `name` is empty.
 * False on a controller listener, because the forwarding broker has validated it. Throws
 * INVALID_REQUEST if `name` is another broker's ID or not an ID.
 */
export function isAddressedBroker(name: string, { client, services }: RequestContext): boolean {
  if (client.role === "broker") {
    if (name !== "") requireThisNode(name, services);
    return true;
  }
  if (name !== "") requireNodeId(name);
  return false;
}
