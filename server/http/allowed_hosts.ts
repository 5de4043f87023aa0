/**
 * The hostnames that requests may use for this node, from `takhin.http.names`. Each may have a port
 * and the path prefix under which a proxy exposes the node, such as `tools.example.org/kafka`.
 */

export interface AllowedHost {
  /** Lowercase, without a port. */
  readonly name: string;
  /** The name with its port, if it has one. */
  readonly host: string;
  /** Such as `/kafka`, or empty. */
  readonly path: string;
}

/** An IPv4 or bracketed IPv6 literal. These are not subject to DNS rebinding. */
const LITERAL_ADDRESS = /^(?:\d+\.\d+\.\d+\.\d+|\[[\da-f:.]+\])$/i;

/** Returns `name` or `name:port` in lowercase, without the port. */
export function nameOf(host: string): string {
  return host.replace(/:\d*$/, "").toLowerCase();
}

export function parseAllowedHost(text: string): AllowedHost {
  const slash = text.indexOf("/");
  const host = (slash < 0 ? text : text.slice(0, slash)).toLowerCase();
  const path = slash < 0 ? "" : text.slice(slash).replace(/\/+$/, "");
  return { name: nameOf(host), host, path };
}

/** Whether the host is a configured name, localhost, or an IP address. */
export function isAllowedHost(host: string, names: readonly AllowedHost[]): boolean {
  const name = nameOf(host);
  return LITERAL_ADDRESS.test(name) || name === "localhost" || name.endsWith(".localhost") ||
    names.some((allowed) => allowed.name === name);
}
