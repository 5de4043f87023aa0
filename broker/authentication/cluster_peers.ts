/** Recognizes the connections of other nodes, which are exempt from the connection limits. */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { javaAddress } from "../../lib/net/ip_address.ts";
import { AclOperation, CLUSTER_NAME, ResourceType } from "../../security/acl.ts";
import type { Authorizer } from "../../security/authorizer.ts";
import { claimedNodeId } from "../lifecycle/node_client_id.ts";
import type { Client } from "../network/client.ts";
import { interBrokerListener, type ListenerSpec } from "../network/listeners.ts";
import type { PeerIdentity } from "../network/peer_admission.ts";

export class ClusterPeers implements PeerIdentity {
  constructor(
    private readonly config: BrokerConfig,
    private readonly authorizer: Authorizer | null,
    private readonly image: () => MetadataImage,
  ) {}

  get count(): number {
    const { brokers, controllers } = this.image();
    let count = brokers.size;
    for (const id of controllers.keys()) if (!brokers.has(id)) count++;
    return Math.max(0, count - 1);
  }

  usesListener({ name, role }: Pick<ListenerSpec, "name" | "role">): boolean {
    return role === "controller" || (this.count > 0 && name === interBrokerListener(this.config));
  }

  /** Without an authorizer, any client of these listeners may already send a node's requests. */
  isPeer({ listener, role, principal, host }: Client, clientId: string): boolean {
    const id = claimedNodeId(clientId);
    if (id === null || !this.usesListener({ name: listener, role })) return false;
    const { brokers, controllers } = this.image();
    // A node connects to the controllers before it is registered.
    if (role === "broker" && !brokers.has(id) && !controllers.has(id)) return false;
    return this.authorizer?.permissionsOf(principal, javaAddress(host))
      .permits(AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME) ?? true;
  }
}
