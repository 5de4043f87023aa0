/** Connections by listener and by client software (`socket-server-metrics` in Kafka). */
import {
  counter,
  type Descriptor,
  type Family,
  gauge,
  labels,
  rows,
} from "../../../metrics/family.ts";
import type { Server } from "../../../broker/network/server.ts";
import type { NodeView } from "../node_view.ts";

const PREFIX = "kafka_server_socket_server_metrics_";

export const CONNECTION_METRICS = {
  open: gauge(`${PREFIX}connection_count`, "Number of open connections.", [
    "listener",
    "networkProcessor",
  ]),
  accepted: counter(`${PREFIX}connection_creation_total`, "Connections accepted.", [
    "listener",
    "networkProcessor",
  ]),
  closed: counter(`${PREFIX}connection_close_total`, "Connections closed.", [
    "listener",
    "networkProcessor",
  ]),
  bySoftware: gauge(`${PREFIX}connections_software`, "Open connections by client software.", [
    "clientSoftwareName",
    "clientSoftwareVersion",
    "listener",
    "networkProcessor",
  ]),
};

/** Kafka also labels these by network thread. Takhin has only one. */
const NETWORK_PROCESSOR = 0;

/**
 * Clients choose their software name, so the cardinality is capped. The rest are reported as
 * "other".
 */
const SOFTWARE_MAX = 100;

interface Software {
  readonly clientSoftwareName: string;
  readonly clientSoftwareVersion: string;
  readonly listener: string;
  count: number;
}

function countClientSoftware(server: Server): Software[] {
  const kinds = new Map<string, Software>();
  for (const { software, listener } of server.clients) {
    const named = software ?? { name: "unknown", version: "unknown" };
    const isKnown = kinds.has(`${named.name} ${named.version} ${listener}`);
    const { name, version } = isKnown || kinds.size < SOFTWARE_MAX
      ? named
      : { name: "other", version: "other" };
    const key = `${name} ${version} ${listener}`;
    const kind = kinds.get(key);
    if (kind !== undefined) kind.count++;
    else {
      const metric = { clientSoftwareName: name, clientSoftwareVersion: version };
      kinds.set(key, { ...metric, listener, count: 1 });
    }
  }
  return [...kinds.values()];
}

export function connectionFamilies({ server }: NodeView): Family[] {
  const listeners = [...server.accepted];
  const metric = (
    descriptor: Descriptor,
    valueOf: (counts: { opened: number; ended: number }) => number,
  ) =>
    rows(
      descriptor,
      listeners,
      ([listener]) => labels({ listener, networkProcessor: NETWORK_PROCESSOR }),
      ([, counts]) => valueOf(counts),
    );
  return [
    metric(CONNECTION_METRICS.open, ({ opened, ended }) => opened - ended),
    metric(CONNECTION_METRICS.accepted, ({ opened }) => opened),
    metric(CONNECTION_METRICS.closed, ({ ended }) => ended),
    rows(
      CONNECTION_METRICS.bySoftware,
      countClientSoftware(server),
      ({ count: _, ...software }) => labels({ ...software, networkProcessor: NETWORK_PROCESSOR }),
      ({ count }) => count,
    ),
  ];
}
