/** On whose behalf something is looked up or changed. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";

export interface By {
  readonly surface: ServiceHost;
  readonly asker: Caller;
  /** The cluster as the asker may see and change it. */
  readonly cluster: ClusterClient;
}
