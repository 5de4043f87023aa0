/** The per-request context of an operation: the caller and its cluster client. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";

export class ApiContext implements Disposable {
  private client: ClusterClient | null = null;

  /** `request` is for operations that stream the body themselves. */
  constructor(
    readonly serviceHost: ServiceHost,
    readonly caller: Caller,
    readonly request: Request | null = null,
  ) {}

  /** A cluster client that acts with the caller's permissions. */
  get cluster(): ClusterClient {
    return this.client ??= this.serviceHost.clientOf(this.caller);
  }

  [Symbol.dispose](): void {
    this.client?.close();
  }
}
