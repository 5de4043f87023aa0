/**
 * Runs a history of network and disk faults. The process needs its own network and mount
 * namespaces, and takes the options as a JSON argument.
 */
import { nodeDirectory } from "../../server/local_cluster/node_configs.ts";
import { mountDisk } from "./disks.ts";
import { type HistoryOptions, runFaultHistory } from "./history.ts";
import { ClusterNetwork } from "./network.ts";

const options: HistoryOptions = JSON.parse(Deno.args[0]);
const ids = Array.from({ length: options.nodes }, (_, i) => i + 1);
for (const id of ids) await mountDisk(nodeDirectory(options.directory, id));
await using network = await ClusterNetwork.create(ids);
await runFaultHistory({ ...options, network });
