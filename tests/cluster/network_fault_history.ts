/**
 * Runs a history of network and disk faults. The process needs its own network and mount
 * namespaces, and takes the options as a JSON argument.
 */
import { nodeFolder } from "../../server/local_cluster/node_configs.ts";
import { mountDisk } from "./disks.ts";
import { type HistoryOptions, hurtCluster } from "./history.ts";
import { ClusterNetwork } from "./network.ts";

const options: HistoryOptions = JSON.parse(Deno.args[0]);
const ids = Array.from({ length: options.nodes }, (_, i) => i + 1);
for (const id of ids) await mountDisk(nodeFolder(options.folder, id));
await using network = await ClusterNetwork.make(ids);
await hurtCluster({ ...options, network });
