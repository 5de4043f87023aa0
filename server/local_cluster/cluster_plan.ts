/** What the nodes of a cluster on this machine are started with, new or as their folder knows them. */
import { listenerSpecs } from "../../broker/network/listeners.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { Random } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { isOfSingleNode, knownCluster } from "./cluster_directory.ts";
import { ReservedPorts } from "./free_ports.ts";
import { generateNodeCredential } from "./internal_listeners.ts";
import {
  type Configs,
  CONTROLLER_PORT_STEP,
  type NodeConfigs,
  nodeConfigs,
  portOf,
  votersOf,
  withPort,
} from "./node_configs.ts";

export interface ClusterPlan {
  /** Where the nodes' folders and their configurations are. */
  readonly folder: string;
  readonly clusterId: string;
  readonly nodes: readonly NodeConfigs[];
  /** What clients take as `bootstrap.servers`: all nodes. */
  readonly bootstrapServers: string;
  /** Those of its ports that were chosen here, to be given up with the cluster. */
  readonly reserved: Disposable;
}

/** Throws `ConfigError`, which says what to do, also where the folder is not such a cluster's. */
export function planCluster(
  common: Configs,
  count: number,
  { files, random }: { readonly files: FileSystem; readonly random: Random },
): ClusterPlan {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(common)));
  const { logDirs } = config;
  const [folder] = logDirs;
  const fail = (problem: string): never => {
    throw new ConfigError("log.dirs", `log.dirs: ${problem}`);
  };
  const single = logDirs.find((each) => isOfSingleNode(files, each));
  if (single !== undefined) {
    fail(
      `${single} belongs to a single node; start it without --nodes, or name another folder for ` +
        `the ${count} nodes`,
    );
  }
  const known = knownCluster(files, folder);
  // Further nodes join; those that are there may have the only copy of something.
  if (known !== null && known.count > count) {
    fail(
      `${folder} belongs to a cluster of ${known.count} nodes; start it with --nodes ${known.count}`,
    );
  }
  const isChosen = "listeners" in common;
  using reserved = new DisposableStack();
  /** The first of ports that follow each other, for clients and beside them for controllers. */
  const findPort = () => {
    const distances = Array.from({ length: count }, (_, i) => [i, CONTROLLER_PORT_STEP + i]);
    return reserved.use(ReservedPorts.find(distances.flat(), random)).first;
  };
  const listeners = config.list("listeners").map((listener, i) => {
    const port = isChosen || i > 0 ? portOf(listener) : known?.port ?? portOf(listener);
    return withPort(listener, port === 0 ? findPort() : port);
  });
  const clusterId = config.text("cluster.id") ?? known?.clusterId ?? randomUuid(random);
  const nodes = nodeConfigs({ ...common, listeners: listeners.join(",") }, {
    count,
    voters: known?.voters ?? votersOf(count),
    clusterId,
    host: Deno.hostname(),
    credential: generateNodeCredential(random),
  });
  const bootstrapServers = nodes.map(addressOf).join(",");
  return { folder, clusterId, nodes, bootstrapServers, reserved: reserved.move() };
}

/** Where clients reach a node first. */
function addressOf({ configs }: NodeConfigs): string {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
  const specs = listenerSpecs(config);
  const { advertisedHost, advertisedPort } = specs.find(({ role }) => role === "broker")!;
  const host = advertisedHost === "" ? Deno.hostname() : advertisedHost;
  return hostPort(host, advertisedPort);
}
