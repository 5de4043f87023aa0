/** The state that all proxy operations on a node share. */
import type { ClusterClient } from "../../client/cluster.ts";
import { ProducerIdentities } from "../../client/producer/producer_identity.ts";
import type { ServiceHost } from "../host.ts";
import { ClientPool } from "./records/client_pool.ts";
import { ConsumerInstances } from "./v2/consumer_instances.ts";

export class Services implements AsyncDisposable {
  private readonly client: ClusterClient;
  readonly clients: ClientPool;
  readonly identities: ProducerIdentities;
  readonly instances: ConsumerInstances;
  /** A function for each open produce stream that ends it. */
  readonly streams = new Set<() => void>();

  constructor(readonly serviceHost: ServiceHost) {
    this.client = serviceHost.internalClient("rest-proxy");
    this.clients = new ClientPool(serviceHost);
    this.identities = new ProducerIdentities(this.client);
    this.instances = new ConsumerInstances(serviceHost);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const end of this.streams) end();
    this.clients[Symbol.dispose]();
    await this.instances[Symbol.asyncDispose]();
    this.client.close();
  }
}
