/** Connections by listener and by client software (`socket-server-metrics` in Kafka). */
import { type Family, labels, rows } from "../../../metrics/family.ts";
import type { Server } from "../../../broker/network/server.ts";
import type { NodeView } from "../node_view.ts";

const PREFIX = "kafka_server_socket_server_metrics_";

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

function softwareOf(server: Server): Software[] {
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
    type: "counter" | "gauge",
    name: string,
    help: string,
    valueOf: (counts: { opened: number; ended: number }) => number,
  ) =>
    rows(
      { name: PREFIX + name, type, help },
      listeners,
      ([listener]) => labels({ listener, networkProcessor: NETWORK_PROCESSOR }),
      ([, counts]) => valueOf(counts),
    );
  return [
    metric(
      "gauge",
      "connection_count",
      "Number of open connections.",
      ({ opened, ended }) => opened - ended,
    ),
    metric("counter", "connection_creation_total", "Connections accepted.", ({ opened }) => opened),
    metric("counter", "connection_close_total", "Connections closed.", ({ ended }) => ended),
    rows(
      {
        name: `${PREFIX}connections_software`,
        type: "gauge",
        help: "Open connections by client software.",
      },
      softwareOf(server),
      ({ count: _, ...software }) => labels({ ...software, networkProcessor: NETWORK_PROCESSOR }),
      ({ count }) => count,
    ),
  ];
}
