/** The connection options that all client commands share. */
import type { MonitoredCluster } from "../../client/availability.ts";
import { BrokerMonitor } from "../../client/broker_monitor.ts";
import { ClusterClient, type ClusterOptions } from "../../client/cluster.ts";
import type { Arguments, Options } from "../../lib/text/args.ts";
import type { ClientConfig } from "./client_config.ts";
import { PROFILE_OPTION, resolveTarget } from "./target.ts";

export const CONNECT_OPTIONS = {
  "bootstrap-server": {
    value: "HOST:PORT",
    letter: "b",
    summary: "Broker to connect to (default: profile or 127.0.0.1:9092)",
  },
  "command-config": {
    value: "FILE",
    summary: "Kafka client properties file, such as for TLS and SASL",
  },
  profile: PROFILE_OPTION,
} as const satisfies Options;

type RetryOptions = Pick<ClusterOptions, "retryTimeoutMs" | "onOutage">;

/** Creates clients for the cluster that the options specify, and exposes their configuration. */
export interface ClusterOpener {
  readonly open: (retries?: RetryOptions) => ClusterClient;
  readonly config: ClientConfig;
}

/** See `TargetOptions` for `localServers`. */
export async function clusterOpener(
  args: Arguments,
  localServers?: string,
): Promise<ClusterOpener> {
  const { bootstrapServers, config } = await resolveTarget(args, { localServers });
  const connect = config.security &&
    await (await import("./client_security.ts")).createSecureConnect(config.security);
  const open = (retries?: RetryOptions) =>
    new ClusterClient({
      ...retries,
      connect,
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
  localServers?: string,
): Promise<T> {
  const { open, config } = await clusterOpener(args, localServers);
  using cluster = open();
  return await run(cluster, config);
}
