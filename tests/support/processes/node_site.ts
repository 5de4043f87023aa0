/** Node configurations that both Takhin and Apache Kafka accept. */
import { formatProperties } from "../../../lib/text/properties.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { systemRandom } from "../../../lib/random.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import type { Configs } from "../../../server/local_cluster/node_configs.ts";
import { freePort, HOST } from "./ports.ts";

/** Returns the configs that a combined broker and controller needs to run alone. */
export function singleNodeConfigs(port: number, controllerPort: number, logDirs: string): Configs {
  return {
    "process.roles": "broker,controller",
    "node.id": "1",
    "controller.quorum.voters": `1@${HOST}:${controllerPort}`,
    "listeners": `PLAINTEXT://${HOST}:${port},CONTROLLER://${HOST}:${controllerPort}`,
    "controller.listener.names": "CONTROLLER",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "log.dirs": logDirs,
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "group.initial.rebalance.delay.ms": "0",
  };
}

/** Writes a properties file and returns its path. */
export function writeProperties(path: string, configs: Configs): string {
  Deno.writeTextFileSync(path, formatProperties(Object.entries(configs)));
  return path;
}

/** A node's paths and ports, which stay the same across restarts. */
export interface NodeSite {
  readonly port: number;
  readonly controllerPort: number;
  /** The path of its configuration file. */
  readonly config: string;
  /** Its log directory, or their parent if it has several. */
  readonly data: string;
  readonly logDirs: readonly string[];
  /** The cluster ID for formatting a new log directory. */
  readonly clusterId: string;
}

/**
 * Writes a standard `server.properties` for a combined broker and controller with one or more log
 * directories.
 */
export async function createSite(
  directory: string,
  extra: Configs = {},
  directories = 1,
  { clusterId = randomUuid(systemRandom), controllerPort = freePort(), host = HOST } = {},
): Promise<NodeSite> {
  await Deno.mkdir(directory, { recursive: true });
  const port = freePort();
  const data = joinPath(directory, "logs");
  const logDirs = directories === 1
    ? [data]
    : Array.from({ length: directories }, (_, i) => joinPath(data, String(i)));
  const config = writeProperties(joinPath(directory, "server.properties"), {
    ...singleNodeConfigs(port, controllerPort, logDirs.join(",")),
    "listeners": `PLAINTEXT://${host}:${port},CONTROLLER://${host}:${controllerPort}`,
    "advertised.listeners": `PLAINTEXT://${host}:${port}`,
    "inter.broker.listener.name": "PLAINTEXT",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    // The test records have timestamps that are years old.
    "log.retention.ms": "-1",
    ...extra,
  });
  return { port, controllerPort, config, data, logDirs, clusterId };
}

/** Defaults for a cluster that must tolerate the loss of a node. */
const REPLICATED = {
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "offsets.topic.replication.factor": "3",
  "transaction.state.log.replication.factor": "3",
  "transaction.state.log.min.isr": "2",
  "share.coordinator.state.topic.replication.factor": "3",
  "share.coordinator.state.topic.min.isr": "2",
};

/**
 * Like `createSite`, for a cluster of at least three nodes, each in a separate subdirectory. `hosts`
 * are their addresses (default: loopback).
 */
export function createSites(
  directory: string,
  count: number,
  extra: Configs = {},
  hosts: readonly string[] = Array(count).fill(HOST),
): Promise<NodeSite[]> {
  const clusterId = randomUuid(systemRandom);
  const ports = Array.from({ length: count }, freePort);
  const voters = ports.map((port, i) => `${i + 1}@${hosts[i]}:${port}`).join(",");
  return Promise.all(ports.map((controllerPort, i) => {
    const id = String(i + 1);
    const identity = { "node.id": id, "cluster.id": clusterId, "controller.quorum.voters": voters };
    const configs = { ...REPLICATED, ...extra, ...identity };
    const options = { clusterId, controllerPort, host: hosts[i] };
    return createSite(joinPath(directory, `node-${id}`), configs, 1, options);
  }));
}
