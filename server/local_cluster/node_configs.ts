/**
 * The configurations of several nodes on one machine, made of what is configured for all of them. All are
 * brokers. The first ones are controllers as well: the fixed voters of the metadata quorum.
 */
import { basename } from "node:path";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import type { BrokerConfigName } from "../../config/broker/mod.ts";
import { ConfigError, listOf } from "../../config/parse.ts";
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
  /** How many nodes there are. */
  readonly count: number;
  /** How many of them vote. */
  readonly voters: number;
  readonly clusterId: string;
  /** The machine's name: to Kafka a rack, beyond which replicas are spread where there is one. */
  readonly host: string;
  /** What the nodes of a secured cluster authenticate to each other with. */
  readonly credential: NodeCredential;
}

/** A listener's port for controllers is so far from the first one for clients, or a multiple of it. */
export const CONTROLLER_PORT_STEP = 100;

/** More would take the ports of the controllers. */
export const NODES_MAX = CONTROLLER_PORT_STEP;

/**
 * How many of a new cluster's nodes vote. With an even number no more of them could be missing, and each
 * further one has to write all metadata.
 */
export function votersOf(count: number): number {
  return count < 3 ? 1 : count < 5 ? 3 : 5;
}

/** What each node has for itself, so that nobody can set it for all. */
const OWN_KEYS: readonly BrokerConfigName[] = [
  "node.id",
  "broker.id",
  "process.roles",
  "controller.listener.names",
  "controller.quorum.voters",
  "controller.quorum.bootstrap.servers",
];

/** Folders of which each node has one of its own below. */
const FOLDER_KEYS: readonly BrokerConfigName[] = [
  "log.dirs",
  "metadata.log.dir",
  "cordoned.log.dirs",
];

/** Files that a node writes as if nobody else did: each node has its own, in a folder beside the given path. */
const FILE_KEYS: readonly BrokerConfigName[] = ["takhin.audit.log"];

/**
 * From one node's port for HTTP to that of the next: other programs around Kafka are used to those that follow
 * 8080, such as a schema registry to 8081.
 */
export const HTTP_PORT_STEP = 10;

/** Addresses for HTTP, `host:port`, of which the first node has the one that is given. */
const HTTP_KEYS: readonly BrokerConfigName[] = [
  "takhin.http.address",
  "takhin.metrics.address",
  "takhin.health.address",
  "takhin.registry.address",
  "takhin.proxy.address",
  "takhin.grpc.address",
];

/** The folder of a node within one that all of them are given. */
export function nodeFolder(folder: string, id: number): string {
  return joinPath(folder, `node-${id}`);
}

/** Defaults with which a topic outlives the loss of a node, as far as there are nodes for that. */
function clusterDefaults(count: number): Configs {
  const replicas = String(Math.min(count, 3));
  const inSync = count < 3 ? "1" : "2";
  return {
    "default.replication.factor": replicas,
    "min.insync.replicas": inSync,
    "offsets.topic.replication.factor": replicas,
    "transaction.state.log.replication.factor": replicas,
    "transaction.state.log.min.isr": inSync,
    "share.coordinator.state.topic.replication.factor": replicas,
    "share.coordinator.state.topic.min.isr": inSync,
  };
}

/** The port at the end of a listener. */
export function portOf(listener: string): number {
  return Number(/:(\d+)$/.exec(listener)?.[1]);
}

/** The same listener on another port. */
export function withPort(listener: string, port: number): string {
  return listener.replace(/:\d+$/, `:${port}`);
}

/** The first port for controllers: beside the clients' ports, and beside whatever else is listened on. */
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
    if (port + count - 1 > 65535) fail(`${count} nodes have no room from port ${port} on`);
    const near = ports.find((other, j) => j < i && Math.abs(other - port) < count);
    if (near === undefined) continue;
    fail(
      `the ports of ${count} nodes from ${near} and ${port} on overlap; leave room between them`,
    );
  }
}

/**
 * Makes the configurations of nodes 1 to `count`. Their ports follow from those that `common` has, none of
 * which may be 0. Throws `ConfigError`.
 */
export function nodeConfigs(
  common: Configs,
  { count, voters, clusterId, host, credential }: ClusterShape,
): NodeConfigs[] {
  const own = OWN_KEYS.filter((key) => key in common);
  if (own.length > 0) {
    const what = `each of several nodes gets its own ${own.join(", ")}`;
    throw new ConfigError(
      own[0],
      `${own[0]}: ${what}; leave ${own.length > 1 ? "them" : "it"} out`,
    );
  }
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(common)));
  const listeners = config.list("listeners");
  const ports = listeners.map(portOf);
  const controllers = controllerPort(ports, count);
  requirePorts([...ports, controllers], count);
  const { "log.dir": _, ...rest } = common;
  const given: Configs = { ...rest, "log.dirs": config.logDirs.join(",") };
  const advertised = listOf(config.canonicalText("advertised.listeners") ?? "");
  const internal = internalListeners(config, credential);
  const ids = Array.from({ length: count }, (_, i) => i + 1);
  const quorum = ids.slice(0, voters).map((id) => `${id}@127.0.0.1:${controllers + id - 1}`);
  return ids.map((id) => {
    const at = (all: readonly string[]) => all.map((each) => withPort(each, portOf(each) + id - 1));
    const isVoter = id <= voters;
    const controller = `${CONTROLLER_LISTENER}://127.0.0.1:${controllers + id - 1}`;
    const configs: Record<string, string> = {
      "broker.rack": host,
      ...clusterDefaults(count),
      ...given,
      "cluster.id": clusterId,
      "node.id": String(id),
      "process.roles": isVoter ? "broker,controller" : "broker",
      "listeners": [...at(listeners), ...internal.listeners, ...isVoter ? [controller] : []].join(
        ",",
      ),
      "controller.listener.names": CONTROLLER_LISTENER,
      "controller.quorum.voters": quorum.join(","),
    };
    for (const [key, value] of Object.entries(internal.overrides)) {
      if (value === null) delete configs[key];
      else configs[key] = value;
    }
    if (advertised.length > 0) configs["advertised.listeners"] = at(advertised).join(",");
    for (const key of HTTP_KEYS) {
      const first = given[key];
      // Port 0 is any that is free.
      if (!first || portOf(first) === 0) continue;
      configs[key] = withPort(first, portOf(first) + (id - 1) * HTTP_PORT_STEP);
    }
    for (const key of FOLDER_KEYS) {
      if (!(key in given)) continue;
      const own = (folder: string) => folder === "*" ? folder : nodeFolder(folder, id);
      configs[key] = listOf(given[key]).map((folder) => own(folder.trim())).join(",");
    }
    for (const key of FILE_KEYS) {
      const path = given[key];
      if (path) configs[key] = joinPath(nodeFolder(parentPath(path), id), basename(path));
    }
    return { id, configs };
  });
}
