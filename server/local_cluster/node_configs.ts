/**
 * Derives the configuration of each node of a local cluster from the common configuration. All
 * nodes are brokers. The first few are also controllers, and form the static voter set of the
 * metadata quorum.
 */
import { minIsrFor, REPLICATED_BROKERS_MIN } from "../../config/cluster_defaults.ts";
import { basename } from "node:path";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { PROTECTED_PATHS_KEY, withProtectedPaths } from "../../config/protected_paths.ts";
import type { BrokerConfigName } from "../../config/broker/mod.ts";
import { ConfigError, listOf } from "../../config/parse.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import { joinPath, parentPath } from "../../lib/fs/files.ts";
import {
  CONTROLLER_LISTENER,
  internalListeners,
  type NodeCredential,
} from "./internal_listeners.ts";

export type Configs = Readonly<Record<string, string>>;

export interface NodeConfigs {
  readonly id: number;
  readonly configs: Configs;
}

export interface ClusterShape {
  /** The number of nodes. */
  readonly count: number;
  /** The number of voters among them. */
  readonly voters: number;
  readonly clusterId: string;
  /**
   * The machine's hostname. It is the default `broker.rack`, so that replicas are spread across
   * machines if others join.
   */
  readonly host: string;
  /** The credential with which the nodes of a secured cluster authenticate to each other. */
  readonly credential: NodeCredential;
}

/** The first controller port is the first client port plus a multiple of this. */
export const CONTROLLER_PORT_STEP = 100;

/** With more nodes, client ports would overlap controller ports. */
export const NODES_MAX = CONTROLLER_PORT_STEP;

/**
 * Returns the number of voters for a new cluster. An even number tolerates no additional failures,
 * and every voter has to write all metadata.
 */
export function voterCountFor(count: number): number {
  return count < 3 ? 1 : count < 5 ? 3 : 5;
}

/** Keys that are generated per node, and cannot be set in the common configuration. */
const PER_NODE_KEYS: readonly BrokerConfigName[] = [
  "node.id",
  "broker.id",
  "process.roles",
  "controller.listener.names",
  "controller.quorum.voters",
  "controller.quorum.bootstrap.servers",
];

/** Directories in which each node gets a subdirectory. */
const DIRECTORY_KEYS: readonly BrokerConfigName[] = [
  "log.dirs",
  "metadata.log.dir",
  "cordoned.log.dirs",
];

/**
 * Files that a node writes exclusively. Each node's file is in a subdirectory next to the
 * configured path.
 */
const FILE_KEYS: readonly BrokerConfigName[] = ["takhin.audit.log", "takhin.identity.file"];

/**
 * The distance between the HTTP ports of consecutive nodes. The ports after 8080 have conventional
 * uses, such as 8081 for the schema registry.
 */
export const HTTP_PORT_STEP = 10;

/** HTTP addresses (`host:port`). The first node gets the configured port. */
const HTTP_KEYS: readonly BrokerConfigName[] = [
  "takhin.http.address",
  "takhin.metrics.address",
  "takhin.health.address",
  "takhin.registry.address",
  "takhin.proxy.address",
  "takhin.connect.address",
  "takhin.grpc.address",
];

/** Returns a node's subdirectory within a shared directory. */
export function nodeDirectory(directory: string, id: number): string {
  return joinPath(directory, `node-${id}`);
}

/**
 * Returns defaults with which topics survive the loss of a node, if the cluster is large enough.
 */
function clusterDefaults(count: number): Configs {
  const replicas = String(Math.min(count, REPLICATED_BROKERS_MIN));
  const minIsr = String(minIsrFor(count));
  return {
    "default.replication.factor": replicas,
    "min.insync.replicas": minIsr,
    "offsets.topic.replication.factor": replicas,
    "transaction.state.log.replication.factor": replicas,
    "transaction.state.log.min.isr": minIsr,
    "share.coordinator.state.topic.replication.factor": replicas,
    "share.coordinator.state.topic.min.isr": minIsr,
  };
}

/** Gives all nodes the object store that a single node with this configuration would use. */
function sharedStore(config: BrokerConfig): Configs {
  const store = remoteStoreOf(config);
  return store === null ? {} : { "takhin.remote.url": store.url };
}

const nodeFile = (path: string, id: number): string =>
  joinPath(nodeDirectory(parentPath(path), id), basename(path));

/** A node knows only its own files, but its connectors must not reach those of the other nodes either. */
function protectedFiles(config: BrokerConfig, ids: readonly number[]): Configs {
  const metadata = config.string("metadata.log.dir");
  const audit = config.string("takhin.audit.log");
  const value = withProtectedPaths((key) => config.staticConfigs.get(key), [
    ...config.logDirs,
    ...metadata === "" ? [] : [metadata],
    ...audit === "" ? [] : ids.map((id) => nodeFile(audit, id)),
  ]);
  return value === null ? {} : { [PROTECTED_PATHS_KEY]: value };
}

export function portOf(listener: string): number {
  return Number(/:(\d+)$/.exec(listener)?.[1]);
}

export function withPort(listener: string, port: number): string {
  return listener.replace(/:\d+$/, `:${port}`);
}

/** Returns the first controller port, chosen so that the range overlaps no listener's range. */
function controllerPort(ports: readonly number[], count: number): number {
  let first = ports[0] + CONTROLLER_PORT_STEP;
  while (ports.some((port) => Math.abs(port - first) < count)) first += CONTROLLER_PORT_STEP;
  return first;
}

function requirePorts(ports: readonly number[], count: number): void {
  const fail = (problem: string): never => {
    throw new ConfigError("listeners", `listeners: ${problem}`);
  };
  for (const [i, port] of ports.entries()) {
    if (port + count - 1 > 65535) {
      fail(`port ${port} is too high for ${count} nodes, which need consecutive ports`);
    }
    const near = ports.find((other, j) => j < i && Math.abs(other - port) < count);
    if (near === undefined) continue;
    fail(
      `the port ranges starting at ${near} and ${port} overlap; keep them at least ${count} ` +
        "apart",
    );
  }
}

function requireNoPerNodeKeys(common: Configs): void {
  const keys = PER_NODE_KEYS.filter((key) => key in common);
  if (keys.length === 0) return;
  const problem = `${keys.join(", ")} cannot be shared by several nodes`;
  const fix = `remove ${keys.length > 1 ? "them" : "it"} from the configuration`;
  throw new ConfigError(keys[0], `${keys[0]}: ${problem}; ${fix}`);
}

/**
 * Builds the configurations of nodes 1 to `count`. Their ports are derived from the listener ports
 * in `common`, which must not be 0. Throws `ConfigError`.
 */
export function nodeConfigs(
  common: Configs,
  { count, voters, clusterId, host, credential }: ClusterShape,
): NodeConfigs[] {
  requireNoPerNodeKeys(common);
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(common)));
  const listeners = config.list("listeners");
  const ports = listeners.map(portOf);
  const controllers = controllerPort(ports, count);
  requirePorts([...ports, controllers], count);
  const { "log.dir": _, ...rest } = common;
  const base: Configs = { ...rest, "log.dirs": config.logDirs.join(","), ...sharedStore(config) };
  const advertised = listOf(config.canonicalText("advertised.listeners") ?? "");
  const internal = internalListeners(config, credential);
  const ids = Array.from({ length: count }, (_, i) => i + 1);
  const quorum = ids.slice(0, voters).map((id) => `${id}@127.0.0.1:${controllers + id - 1}`);
  return ids.map((id) => {
    const withNodePorts = (all: readonly string[]) =>
      all.map((each) => withPort(each, portOf(each) + id - 1));
    const isVoter = id <= voters;
    const controller = `${CONTROLLER_LISTENER}://127.0.0.1:${controllers + id - 1}`;
    const configs: Record<string, string> = {
      "broker.rack": host,
      "takhin.shutdown.redirect.ms": "0",
      ...clusterDefaults(count),
      ...base,
      ...protectedFiles(config, ids),
      "cluster.id": clusterId,
      "node.id": String(id),
      "process.roles": isVoter ? "broker,controller" : "broker",
      "listeners": [
        ...withNodePorts(listeners),
        ...internal.listeners,
        ...isVoter ? [controller] : [],
      ].join(
        ",",
      ),
      "controller.listener.names": CONTROLLER_LISTENER,
      "controller.quorum.voters": quorum.join(","),
    };
    for (const [key, value] of Object.entries(internal.overrides)) {
      if (value === null) delete configs[key];
      else configs[key] = value;
    }
    if (advertised.length > 0) {
      configs["advertised.listeners"] = withNodePorts(advertised).join(",");
    }
    for (const key of HTTP_KEYS) {
      const first = base[key];
      // Port 0 selects a free port.
      if (!first || portOf(first) === 0) continue;
      configs[key] = withPort(first, portOf(first) + (id - 1) * HTTP_PORT_STEP);
    }
    for (const key of DIRECTORY_KEYS) {
      if (!(key in base)) continue;
      const perNode = (directory: string) =>
        directory === "*" ? directory : nodeDirectory(directory, id);
      configs[key] = listOf(base[key]).map((directory) => perNode(directory.trim())).join(",");
    }
    for (const key of FILE_KEYS) {
      const path = base[key];
      if (path) configs[key] = nodeFile(path, id);
    }
    return { id, configs };
  });
}
