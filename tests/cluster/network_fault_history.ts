/**
 * Runs a history of a cluster whose links are cut and whose disks fill up. It needs a network and mounts of its own;
 * its argument is the options.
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
