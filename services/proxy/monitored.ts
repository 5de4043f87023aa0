/** The caller's client, with the monitor that fails its reads promptly if a broker is dead or hung. */
import type { ServiceHost } from "../host.ts";
import { type MonitoredCluster, requireOffsets } from "../../client/availability.ts";
import { BrokerMonitor } from "../../client/broker_monitor.ts";
import { EARLIEST, LATEST } from "../../client/consumer/reader.ts";
import type { Call } from "./http/call.ts";

const monitors = new WeakMap<ServiceHost, BrokerMonitor>();

export function monitoredCluster({ serviceHost, client }: Call): MonitoredCluster {
  let monitor = monitors.get(serviceHost);
  if (monitor === undefined) {
    const open = () => serviceHost.internalClient("rest-proxy");
    monitor = new BrokerMonitor({ open, clock: serviceHost.clock, localId: serviceHost.nodeId });
    monitors.set(serviceHost, monitor);
  }
  return { cluster: client, monitor };
}

/** The start and end offset of a partition. Throws LEADER_NOT_AVAILABLE. */
export async function partitionOffsets(call: Call, topic: string, partition: number) {
  const [earliest, latest] = await Promise.all(
    [EARLIEST, LATEST].map((end) =>
      requireOffsets(monitoredCluster(call), topic, [partition], end)
    ),
  );
  return { earliest: earliest.get(partition)!, latest: latest.get(partition)! };
}
