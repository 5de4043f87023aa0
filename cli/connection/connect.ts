/** The connection options that all client commands share. */
import type { MonitoredCluster } from "../../client/availability.ts";
import { BrokerMonitor } from "../../client/broker_monitor.ts";
import { ClusterClient } from "../../client/cluster.ts";
import type { Arguments, Options } from "../../lib/text/args.ts";
import { type ClientConfig, readClientConfig } from "./client_config.ts";
import { createSecureConnect } from "./client_security.ts";
import { printError } from "../format/output.ts";

export const CONNECT_OPTIONS = {
  "bootstrap-server": {
    value: "HOST:PORT",
    letter: "b",
    summary: "Broker to connect to (default: 127.0.0.1:9092)",
  },
  "command-config": {
    value: "FILE",
    summary: "Kafka client properties file, such as for TLS and SASL",
  },
} as const satisfies Options;

const BOOTSTRAP_SERVERS = "127.0.0.1:9092";

/** Creates clients for the cluster that the options specify, and exposes their configuration. */
export interface ClusterOpener {
  readonly open: () => ClusterClient;
  readonly config: ClientConfig;
}

/** `--bootstrap-server` overrides the properties file, which overrides `bootstrapServers`. */
export async function clusterOpener(
  args: Arguments,
  bootstrapServers = BOOTSTRAP_SERVERS,
): Promise<ClusterOpener> {
  const file = args.text("command-config");
  const config = file === undefined ? {} : readClientConfig(file, printError);
  const connect = config.security && await createSecureConnect(config.security);
  const open = () =>
    new ClusterClient({
      connect,
      bootstrapServers: args.text("bootstrap-server") ?? config.bootstrapServers ??
        bootstrapServers,
      clientId: config.clientId ?? "takhin-cli",
      requestTimeoutMs: config.requestTimeoutMs,
    });
  return { open, config };
}

/** Like `withCluster`, for commands that must not wait for a dead or hung broker. */
export async function withMonitoredCluster<T>(
  args: Arguments,
  run: (monitored: MonitoredCluster) => Promise<T>,
): Promise<T> {
  const { open } = await clusterOpener(args);
  using cluster = open();
  return await run({ cluster, monitor: new BrokerMonitor({ open }) });
}

/** Calls `run` with a cluster client, and closes the client afterward. */
export async function withCluster<T>(
  args: Arguments,
  run: (cluster: ClusterClient, config: ClientConfig) => Promise<T>,
  bootstrapServers?: string,
): Promise<T> {
  const { open, config } = await clusterOpener(args, bootstrapServers);
  const cluster = open();
  try {
    return await run(cluster, config);
  } finally {
    cluster.close();
  }
}
