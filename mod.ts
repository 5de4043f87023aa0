/**
 * The API for embedding a broker, `const broker = await startBroker({ config })`, or a cluster for
 * tests, `const cluster = await startCluster({ nodes: 3 })`.
 */
import { runtimeProblem } from "./lib/os/runtime.ts";

const problem = runtimeProblem();
if (problem !== null) throw new Error(problem);

// Import only after the version check, because an older runtime lacks APIs that these modules use.
const { Broker } = await import("./server/broker.ts");
const { startNode: startBroker } = await import("./server/start_node.ts");
const { Cluster, startCluster } = await import("./server/local_cluster/start_cluster.ts");
const { ListenError } = await import("./broker/network/server.ts");

type Broker = InstanceType<typeof Broker>;
type Cluster = InstanceType<typeof Cluster>;
type ListenError = InstanceType<typeof ListenError>;

export { Broker, Cluster, ListenError, startBroker, startCluster };
export type { BrokerListener } from "./server/broker.ts";
export type { StartOptions } from "./server/start_node.ts";
export type { ClusterOptions } from "./server/local_cluster/start_cluster.ts";
export { ConfigError } from "./config/parse.ts";
