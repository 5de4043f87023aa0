/** On whose behalf something is looked up or changed. */
import type { Asker, Surface } from "../../../server/service_host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";

export interface By {
  readonly surface: Surface;
  readonly asker: Asker;
  /** The cluster as the asker may see and change it. */
  readonly cluster: ClusterClient;
}
