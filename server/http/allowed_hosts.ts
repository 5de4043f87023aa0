/**
 * The names by which a node may be called, from `takhin.http.names`: each may have a port, and the path below
 * which a proxy shows the node, such as `tools.example.org/kafka`.
 */

export interface OwnName {
  /** In small letters, without a port. */
  readonly name: string;
  /** The same with its port, where it has one. */
  readonly host: string;
  /** Such as `/kafka`, or empty. */
  readonly path: string;
}

/** An address in decimal numbers, or in brackets: nobody can point these elsewhere. */
const LITERAL_ADDRESS = /^(?:\d+\.\d+\.\d+\.\d+|\[[\da-f:.]+\])$/i;

/** `name` or `name:port` without its port, in small letters. */
export function nameOf(host: string): string {
  return host.replace(/:\d*$/, "").toLowerCase();
}

export function parseOwnName(text: string): OwnName {
  const slash = text.indexOf("/");
  const host = (slash < 0 ? text : text.slice(0, slash)).toLowerCase();
  const path = slash < 0 ? "" : text.slice(slash).replace(/\/+$/, "");
  return { name: nameOf(host), host, path };
}

/** Whether a request may call the node so: by its names, as localhost, or by an address. */
export function isOwnName(host: string, names: readonly OwnName[]): boolean {
  const name = nameOf(host);
  return LITERAL_ADDRESS.test(name) || name === "localhost" || name.endsWith(".localhost") ||
    names.some((own) => own.name === name);
}
