/** Where clients are told to reach a node. */
import type { ListenerSpec } from "./listeners.ts";
import type { BoundListener } from "./server.ts";

/** An address under which clients reach the node. */
export interface BrokerListener {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** The host by which clients are told to call a listener. */
export const advertisedHost = ({ advertisedHost }: ListenerSpec): string =>
  advertisedHost === "" ? Deno.hostname() : advertisedHost;

/** The address given to clients for a bound listener. */
export function advertisedAddress({ spec, port }: BoundListener): BrokerListener {
  return {
    name: spec.name,
    host: advertisedHost(spec),
    port: spec.advertisedPort === 0 ? port : spec.advertisedPort,
  };
}
