/**
 * Opens the connections of in-process clients to other brokers, and fails them as soon as this node
 * learns that the broker is fenced or bypassed. A hung broker would never close them.
 */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Address } from "../../client/cluster.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import { ConnectionError } from "../../peers/connection.ts";
import type { PeerConnection } from "../../peers/peer_connections.ts";

export interface BrokerConnectionsOptions {
  readonly connect: (brokerId: number) => Promise<PeerConnection>;
  readonly image: () => MetadataImage;
  readonly isBypassed: (brokerId: number) => boolean;
  /** The listener whose endpoints in-process clients use, normally the inter-broker listener. */
  readonly listener: string;
}

interface Link {
  readonly address: Address;
  /** Rejects the connection attempt if it is still pending. */
  readonly abort: (error: Error) => void;
  connection: PeerConnection | null;
}

export class BrokerConnections {
  private readonly links = new Set<Link>();

  constructor(private readonly options: BrokerConnectionsOptions) {}

  /** Rejects with `ConnectionError` if connecting fails, or if the broker is or becomes fenced or bypassed. */
  open(address: Address): Promise<PeerConnection> {
    const brokerId = this.liveBrokerAt(address);
    if (brokerId === undefined) return Promise.reject(failedError(address));
    for (const link of this.links) if (link.connection?.isClosed) this.links.delete(link);
    const { promise, resolve, reject } = Promise.withResolvers<PeerConnection>();
    const link: Link = { address, abort: reject, connection: null };
    this.links.add(link);
    this.options.connect(brokerId).then((connection) => {
      if (!this.links.has(link)) return connection.close();
      resolve(link.connection = connection);
    }, (error) => {
      this.links.delete(link);
      reject(error);
    });
    return promise;
  }

  /** Must be called whenever the broker registrations change, or a broker is bypassed. */
  closeFailed(): void {
    for (const link of this.links) {
      if (this.liveBrokerAt(link.address) !== undefined) continue;
      this.links.delete(link);
      link.abort(failedError(link.address));
      link.connection?.close();
    }
  }

  private liveBrokerAt({ host, port }: Address): number | undefined {
    const { image, listener, isBypassed } = this.options;
    return image().brokers.values().find(({ id, fenced, endpoints }) =>
      !fenced && !isBypassed(id) &&
      endpoints.some((each) => each.name === listener && each.host === host && each.port === port)
    )?.id;
  }
}

function failedError({ host, port }: Address): ConnectionError {
  return new ConnectionError(`the broker at ${hostPort(host, port)} is fenced or unresponsive`);
}
