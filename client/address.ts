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

/** Parses `host:port`. Throws `AddressError`. */
export function parseAddress(text: string): Address {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(text.trim());
  if (match === null) throw new AddressError(`"${text}" is not of the form host:port`);
  return { host: match[1] ?? match[2], port: Number(match[3]) };
}

export const addressKey = ({ host, port }: Address) => `${host}:${port}`;
