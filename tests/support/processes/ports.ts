/** Reserves loopback ports for servers that must know their port before they start. */
import { systemRandom } from "../../../lib/random.ts";
import { ReservedPorts } from "../../../server/local_cluster/free_ports.ts";

export const HOST = "127.0.0.1";

/** The number of ports reserved at a time. */
const PORTS = 10;

/** Unassigned ports, reserved until this process exits. */
const ports: number[] = [];

/** Returns an unused port that is reserved for the caller. */
export function freePort(): number {
  if (ports.length === 0) {
    const distances = Array.from({ length: PORTS }, (_, i) => i);
    const { first } = ReservedPorts.find(distances, systemRandom);
    ports.push(...distances.map((distance) => first + distance));
  }
  return ports.pop()!;
}
