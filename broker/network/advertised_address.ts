/** The addresses that a node advertises to clients. */
import type { ListenerSpec } from "./listeners.ts";
import type { BoundListener } from "./server.ts";

/** The advertised address of a listener. */
export interface BrokerListener {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** Returns the host that a listener advertises, which defaults to the machine's hostname. */
export const advertisedHost = ({ advertisedHost }: ListenerSpec): string =>
  advertisedHost === "" ? Deno.hostname() : advertisedHost;

/** Returns the advertised address of a bound listener. */
export function advertisedAddress({ spec, port }: BoundListener): BrokerListener {
  return {
    name: spec.name,
    host: advertisedHost(spec),
    port: spec.advertisedPort === 0 ? port : spec.advertisedPort,
  };
}
