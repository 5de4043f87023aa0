/** Broker addresses. */

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** A broker's ID and address. */
export interface Node extends Address {
  readonly id: number;
}

/** An address is not in the form `host:port`. */
export class AddressError extends Error {
  override name = "AddressError";
}

/** As in Kafka's clients, a listener name does not select the security protocol. An HTTP URL is a mistake. */
const LISTENER_PREFIX = /^(?!https?:)[\w.-]+:\/\//i;

/** Parses `host:port` or `LISTENER://host:port`. Throws `AddressError`. */
export function parseAddress(text: string): Address {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(text.trim().replace(LISTENER_PREFIX, ""));
  if (match === null) throw new AddressError(`"${text}" is not of the form host:port`);
  return { host: match[1] ?? match[2], port: Number(match[3]) };
}

export const addressKey = ({ host, port }: Address) => `${host}:${port}`;
