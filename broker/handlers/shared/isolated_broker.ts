/** Makes clients leave a broker that is isolated from its peers, and so cannot learn of its successors. */
import type { RequestContext } from "../../dispatch/api_handler.ts";
import { CloseConnectionError } from "../../network/connection.ts";

/**
 * Call it before reporting that an isolated leader's partition has no leader. A client without another
 * connection would keep repeating its lookup on this one, so this throws `CloseConnectionError`.
 *
 * While any follower still fetches, the controllers may be down instead, and the client is needed here for
 * the other partitions. Takhin's clients compare brokers (ADR 81), and need the response for a diagnosis.
 */
export function disconnectIfIsolated({ services, client }: RequestContext): void {
  if (client.isTakhin || !services.replicas.isBrokerIsolated) return;
  throw new CloseConnectionError("this broker cannot reach the controller or any follower");
}
