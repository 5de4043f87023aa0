/** Builds the URLs and resource names in the proxy's responses. */

/**
 * Escapes that `encodeURIComponent` produces for characters that are valid in a path (RFC 3986,
 * pchar).
 */
const UNNECESSARY_ESCAPES = /%(?:3A|40|24|26|2B|2C|3B|3D)/g;

function segment(text: string): string {
  return encodeURIComponent(text).replace(UNNECESSARY_ESCAPES, decodeURIComponent);
}

export class Links {
  /** `root` is the proxy's URL as the client sees it: `http://host:port` plus the base path. */
  constructor(readonly root: string) {}

  /** Returns the URL of a resource. Empty segments are omitted. */
  to(...path: readonly (string | number)[]): string {
    return [this.root, ...path.map(String).filter((part) => part !== "").map(segment)].join("/");
  }

  /** Returns a URL with a query string. */
  query(path: readonly string[], parameters: Readonly<Record<string, string>>): string {
    return `${this.to(...path)}?${new URLSearchParams(parameters)}`;
  }
}

/** Returns a Confluent Resource Name: `crn:///kafka=CLUSTER/topic=NAME`. */
export function crn(
  ...parts: readonly (readonly [kind: string, name?: string | number])[]
): string {
  const segments = parts.map(([kind, name]) => name === undefined ? kind : `${kind}=${name}`);
  return ["crn://", ...segments].join("/");
}
