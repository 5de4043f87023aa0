/** Closes Kafka connections whose SASL credential was revoked, or whose client certificate has expired (ADR 18). */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { aboutEvery } from "../../lib/async/periodic.ts";
import { javaAddress } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { AclOperation, CLUSTER_NAME, ResourceType } from "../../security/acl.ts";
import type { Authorizer } from "../../security/authorizer.ts";
import type { Session } from "../../security/sasl_server_authenticator.ts";
import { principalText } from "../../security/principal.ts";
import { REVOCATION_GRACE_MS, REVOCATION_POLL_MS } from "../../security/revocations.ts";
import type { RevocationCheck } from "../../security/sasl/exchange.ts";
import type { Client } from "../network/client.ts";
import { interBrokerListener, listenerSpecs } from "../network/listeners.ts";
import { claimedNodeId } from "../lifecycle/node_client_id.ts";
import type { NodeUsers } from "./node_users.ts";

export interface RevokedConnectionsOptions {
  readonly config: BrokerConfig;
  readonly authorizer: Authorizer | null;
  readonly nodeUsers: NodeUsers;
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

interface Watch {
  readonly client: Client;
  /** Both are null for a client certificate. */
  readonly mechanism: string | null;
  readonly revocation: RevocationCheck | null;
}

type PeerUsers = Pick<NodeUsers, "brokers" | "controllers">;

/** Never true for OAuth: a node that reconnects obtains a new token. */
function isNodeUser({ client: { role, principal }, mechanism }: Watch, users: PeerUsers): boolean {
  const nodeUser = role === "controller" ? users.controllers : users.brokers;
  return nodeUser?.name === principal.name && nodeUser.mechanism === mechanism &&
    !principal.byToken;
}

function certificateExpiry({ principal }: Client, nowMs: number): string | null {
  const { certificateExpiresMs = Infinity } = principal;
  return nowMs >= certificateExpiresMs ? "the client certificate has expired" : null;
}

export class RevokedConnections {
  /** Plain objects in one loop: with closures for each connection, a poll takes several times as long. */
  private readonly watches = new Map<Client, Watch>();
  private timer: Timer | null = null;
  /** As of the previous poll, since one change can rename the nodes' user and remove the old one. */
  private previousUsers: PeerUsers = { brokers: null, controllers: null };

  constructor(private readonly options: RevokedConnectionsOptions) {}

  /** Call it after each authentication: a re-authenticated connection depends on its new credential only. */
  watch(client: Client, { mechanism, revocation }: Session): void {
    this.watches.delete(client);
    if (revocation !== undefined) this.add({ client, mechanism, revocation });
  }

  /** For a listener that identifies clients by certificate. It may be called before the handshake. */
  watchCertificate(client: Client): void {
    this.add({ client, mechanism: null, revocation: null });
  }

  private add(watch: Watch): void {
    const { config, clock } = this.options;
    if (!config.boolean("takhin.sasl.disconnect.revoked")) return;
    this.watches.set(watch.client, watch);
    if (this.timer !== null) return;
    this.saveUsers();
    this.timer = aboutEvery(clock, REVOCATION_POLL_MS, () => this.poll());
  }

  private saveUsers(): void {
    const { brokers, controllers } = this.options.nodeUsers;
    this.previousUsers = { brokers, controllers };
  }

  private poll(): void {
    const nowMs = this.options.clock.now();
    for (const watch of this.watches.values()) {
      const { client, revocation } = watch;
      if (!client.isDisconnected) {
        const reason = revocation === null ? certificateExpiry(client, nowMs) : revocation();
        if (reason === null) continue;
        this.onRevoked(watch, reason);
      }
      this.watches.delete(client);
    }
    this.saveUsers();
    if (this.watches.size === 0) this.close();
  }

  private onRevoked(watch: Watch, reason: string): void {
    const { client } = watch;
    const principal = principalText(client.principal);
    if (!this.isPeer(watch)) {
      return client.disconnect?.(`${principal}: ${reason}`, REVOCATION_GRACE_MS);
    }
    this.options.logger.warn("keeping the connection of a node whose credential was revoked", {
      principal,
      reason,
      client: `${client.host}:${client.port}`,
      listener: client.listener,
      remedy: "give that node its new credential before it has to reconnect",
    });
  }

  /**
   * Nodes cannot all switch to a new credential at the same instant, and the switch itself may need the metadata
   * quorum. Closing their connections would stop replication and could leave no way to finish the rotation.
   */
  private isPeer(watch: Watch): boolean {
    const { config, nodeUsers } = this.options;
    const { client, mechanism } = watch;
    const isPeerListener = client.role === "controller" ||
      client.listener === interBrokerListener(config);
    if (!isPeerListener || !this.hasNodeClientId(client)) return false;
    if (mechanism === null) return this.hasNodeCertificate(client);
    return isNodeUser(watch, nodeUsers) || isNodeUser(watch, this.previousUsers);
  }

  /** Each node has its own subject. Without ACLs, only a listener that is reserved for nodes identifies one. */
  private hasNodeCertificate({ role, principal, host }: Client): boolean {
    const { config, authorizer } = this.options;
    if (authorizer === null) {
      return role === "controller" ||
        listenerSpecs(config).filter((spec) => spec.role === "broker").length > 1;
    }
    return authorizer.permissionsOf(principal, javaAddress(host))
      .permits(AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME);
  }

  private hasNodeClientId({ clientId, role }: Client): boolean {
    const id = claimedNodeId(clientId);
    if (id === null) return false;
    // Only brokers use the inter-broker listener. Controllers connect before they are registered.
    const { brokers } = this.options.image();
    return role === "controller" || (brokers.size > 1 && brokers.has(id));
  }

  close(): void {
    this.watches.clear();
    this.timer?.cancel();
    this.timer = null;
  }
}
