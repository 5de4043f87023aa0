/** Addresses and names of what the proxy tells of. */

/** What may stand in a path as it is (RFC 3986, pchar), but `encodeURIComponent` would write otherwise. */
const PLAIN = /%(?:3A|40|24|26|2B|2C|3B|3D)/g;

function segment(text: string): string {
  return encodeURIComponent(text).replace(PLAIN, decodeURIComponent);
}

export class Links {
  /** `root` is how the client calls the proxy: `http://host:port`, and the path below which it is. */
  constructor(readonly root: string) {}

  /** The address of something; empty parts are left out. */
  to(...path: readonly (string | number)[]): string {
    return [this.root, ...path.map(String).filter((part) => part !== "").map(segment)].join("/");
  }

  /** A list with a filter. */
  query(path: readonly string[], parameters: Readonly<Record<string, string>>): string {
    return `${this.to(...path)}?${new URLSearchParams(parameters)}`;
  }
}

/** A name that is good anywhere, in Confluent's form: `crn:///kafka=CLUSTER/topic=NAME`. */
export function crn(
  ...parts: readonly (readonly [kind: string, name?: string | number])[]
): string {
  const written = parts.map(([kind, name]) => name === undefined ? kind : `${kind}=${name}`);
  return ["crn://", ...written].join("/");
}
