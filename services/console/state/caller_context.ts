/** The caller on whose behalf cluster state is read or changed. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";

export interface By {
  readonly surface: ServiceHost;
  readonly asker: Caller;
  /** A cluster client that acts with the caller's permissions. */
  readonly cluster: ClusterClient;
}
