/** Queries the TLS files of every registered node, to decide whether this node can switch to new ones (ADR 15). */
import { quorumVoters } from "../../config/quorum_voters.ts";
import type { ServerAddress } from "../../config/parse.ts";
import { hasTls } from "../../config/security/protocols.ts";
import type { TlsClientSettings } from "../../lib/tls/tls_settings.ts";
import type { ClientConnection } from "../../peers/connection.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { interBrokerListener, peerListeners } from "../network/listeners.ts";
import { connectToProbe, type ProbeOptions } from "./peer_probes.ts";
import {
  type AnnouncedTls,
  type Announcement,
  decodeAnnouncement,
  TLS_QUERY,
} from "./tls_announcement.ts";

export interface TlsChange {
  readonly listener: string;
  /** Returns the settings with which to connect to a listener: first the old ones, and then any new ones. */
  readonly clientsOf: (listener: string) => readonly TlsClientSettings[];
  /** Whether the new files and those of another node accept each other. */
  readonly matches: (peer: AnnouncedTls) => boolean;
}

export interface NodeReadiness {
  readonly id: number;
  /** Why the node is not ready; null if it is. */
  readonly obstacle: string | null;
  /** Whether it is a server that still has to switch. */
  readonly isPending: boolean;
}

interface PeerEndpoint extends ServerAddress {
  readonly name: string;
  readonly securityProtocol: number;
}

/** A controller accepts connections on its listener as soon as it starts, so that listener is preferred. */
function registeredNodes({ config, image }: ProbeOptions): Map<number, readonly PeerEndpoint[]> {
  const nodes = new Map<number, readonly PeerEndpoint[]>();
  const add = (id: number, endpoints: readonly PeerEndpoint[], name: string | undefined) => {
    const named = endpoints.filter((each) => each.name === name);
    // A dedicated controller may not know the name of the inter-broker listener.
    nodes.set(id, named.length > 0 ? named : endpoints);
  };
  for (const { id, endpoints } of image()?.brokers.values() ?? []) {
    add(id, endpoints, interBrokerListener(config));
  }
  const listener = peerListeners(config).controllers;
  const name = listener?.name.toUpperCase();
  const voters = listener === null ? [] : quorumVoters(config);
  // A static quorum has no other controllers, whatever registrations remain.
  const controllers = voters.length > 0
    ? voters.map(({ id, ...address }) => ({
      id,
      endpoints: [{ ...listener!, ...address, name: name! }],
    }))
    : image()?.controllers.values() ?? [];
  for (const { id, endpoints } of controllers) add(id, endpoints, name);
  nodes.delete(config.number("node.id"));
  return nodes;
}

async function query(peer: ClientConnection, listener: string): Promise<Announcement | null> {
  const request = { clientSoftwareName: TLS_QUERY, clientSoftwareVersion: listener };
  const { finalizedFeatures } = await peer.request(ApiVersions, 3, request);
  return decodeAnnouncement(finalizedFeatures.map(({ name }) => name));
}

async function readinessOf(
  id: number,
  endpoints: readonly PeerEndpoint[],
  { listener, clientsOf, matches }: TlsChange,
  options: ProbeOptions,
): Promise<NodeReadiness> {
  let error: string | undefined;
  for (const endpoint of endpoints) {
    for (const tls of hasTls(endpoint.securityProtocol) ? clientsOf(endpoint.name) : [null]) {
      try {
        using peer = await connectToProbe(endpoint, { tls, credentials: null }, options, TLS_QUERY);
        const announcement = await query(peer, listener);
        // Only a listener for other nodes supports the query, so try the node's next endpoint.
        if (announcement === null && endpoint !== endpoints.at(-1)) break;
        return { id, ...judge(announcement, matches) };
      } catch (cause) {
        error ??= (cause as Error).message;
      }
    }
  }
  return { id, obstacle: `is unreachable (${error})`, isPending: false };
}

function judge(
  peer: Announcement | null,
  matches: TlsChange["matches"],
): Omit<NodeReadiness, "id"> {
  if (peer === "unused") return { obstacle: null, isPending: false };
  if (peer === null) return { obstacle: "cannot report its files", isPending: false };
  const isPending = peer.isServer && peer.isPending;
  if (matches(peer)) return { obstacle: null, isPending };
  return { obstacle: peer.isPending ? "has other new files" : "lacks the new files", isPending };
}

export function findReadiness(change: TlsChange, options: ProbeOptions): Promise<NodeReadiness[]> {
  const nodes = [...registeredNodes(options)].sort(([a], [b]) => a - b);
  return Promise.all(nodes.map(([id, endpoints]) => readinessOf(id, endpoints, change, options)));
}
