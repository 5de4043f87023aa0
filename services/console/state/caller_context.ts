/** The caller on whose behalf cluster state is read or changed. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";

export interface CallerContext {
  readonly serviceHost: ServiceHost;
  readonly caller: Caller;
  /** A cluster client that acts with the caller's permissions. */
  readonly cluster: ClusterClient;
}
