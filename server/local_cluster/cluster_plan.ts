/**
 * Plans the node configurations of a local cluster, either new or from an existing data directory.
 */
import { listenerSpecs } from "../../broker/network/listeners.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { Random } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import {
  isSingleNodeDirectory,
  readExistingCluster,
  restoredClusterId,
} from "./cluster_directory.ts";
import { ReservedPorts } from "./free_ports.ts";
import { generateNodeCredential } from "./internal_listeners.ts";
import {
  type Configs,
  CONTROLLER_PORT_STEP,
  type NodeConfigs,
  nodeConfigs,
  portOf,
  voterCountFor,
  withPort,
} from "./node_configs.ts";

export interface ClusterPlan {
  /** Holds the nodes' directories and configuration files. */
  readonly directory: string;
  readonly clusterId: string;
  readonly nodes: readonly NodeConfigs[];
  /** The addresses of all nodes, in the format of `bootstrap.servers`. */
  readonly bootstrapServers: string;
  /** The automatically chosen ports. Release them when the cluster stops. */
  readonly reserved: Disposable;
}

/**
 * Throws `ConfigError` if the configuration is invalid or the directory belongs to a different kind
 * of deployment.
 */
export function planCluster(
  common: Configs,
  count: number,
  { files, random }: { readonly files: FileSystem; readonly random: Random },
): ClusterPlan {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(common)));
  const { logDirs } = config;
  const [directory] = logDirs;
  const fail = (problem: string): never => {
    throw new ConfigError("log.dirs", `log.dirs: ${problem}`);
  };
  const single = logDirs.find((each) => isSingleNodeDirectory(files, each));
  if (single !== undefined) {
    fail(
      `${single} belongs to a single node; start it without --nodes, or use another ` +
        `directory for the ${count} nodes`,
    );
  }
  const existing = readExistingCluster(files, directory);
  // Nodes can be added but not removed, because an existing node may hold the only replica of a
  // partition.
  if (existing !== null && existing.count > count) {
    fail(
      `${directory} belongs to a cluster of ${existing.count} nodes; start it with --nodes ${existing.count}`,
    );
  }
  const hasListeners = "listeners" in common;
  using reserved = new DisposableStack();
  /** Reserves consecutive ports for clients and for controllers, and returns the first. */
  const findPort = () => {
    const offsets = Array.from({ length: count }, (_, i) => [i, CONTROLLER_PORT_STEP + i]);
    return reserved.use(ReservedPorts.find(offsets.flat(), random)).first;
  };
  const listeners = config.list("listeners").map((listener, i) => {
    const port = hasListeners || i > 0 ? portOf(listener) : existing?.port ?? portOf(listener);
    return withPort(listener, port === 0 ? findPort() : port);
  });
  const clusterId = config.text("cluster.id") ?? existing?.clusterId ??
    restoredClusterId(files, directory) ?? randomUuid(random);
  const nodes = nodeConfigs({ ...common, listeners: listeners.join(",") }, {
    count,
    voters: existing?.voters ?? voterCountFor(count),
    clusterId,
    host: Deno.hostname(),
    credential: generateNodeCredential(random),
  });
  const bootstrapServers = nodes.map(addressOf).join(",");
  return { directory, clusterId, nodes, bootstrapServers, reserved: reserved.move() };
}

/** Returns the address of a node's first client listener. */
function addressOf({ configs }: NodeConfigs): string {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
  const specs = listenerSpecs(config);
  const { advertisedHost, advertisedPort } = specs.find(({ role }) => role === "broker")!;
  const host = advertisedHost === "" ? Deno.hostname() : advertisedHost;
  return hostPort(host, advertisedPort);
}
