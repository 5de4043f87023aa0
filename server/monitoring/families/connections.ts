/** Connections, by listener, and what connects (`socket-server-metrics` in Kafka). */
import { type Family, labels, rows } from "../../../metrics/family.ts";
import type { Server } from "../../../broker/network/server.ts";
import type { NodeView } from "../node_view.ts";

const PREFIX = "kafka_server_socket_server_metrics_";

/** Kafka tells them by thread as well; here there is one. */
const NETWORK_PROCESSOR = 0;

/** Clients choose what they call themselves: more kinds of software count as one. */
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
      const own = { clientSoftwareName: name, clientSoftwareVersion: version };
      kinds.set(key, { ...own, listener, count: 1 });
    }
  }
  return [...kinds.values()];
}

export function connectionFamilies({ server }: NodeView): Family[] {
  const listeners = [...server.accepted];
  const own = (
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
    own("gauge", "connection_count", "Connections.", ({ opened, ended }) => opened - ended),
    own("counter", "connection_creation_total", "Accepted connections.", ({ opened }) => opened),
    own("counter", "connection_close_total", "Connections that have ended.", ({ ended }) => ended),
    rows(
      { name: `${PREFIX}connections_software`, type: "gauge", help: "Connections by software." },
      softwareOf(server),
      ({ count: _, ...software }) => labels({ ...software, networkProcessor: NETWORK_PROCESSOR }),
      ({ count }) => count,
    ),
  ];
}
