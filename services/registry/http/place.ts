/** Where in the registry a path leads: `/contexts/NAME` before any other path means the same in that context. */
import { contextPrefix } from "../core/subjects.ts";

export interface Place {
  /** Without the context, still percent-encoded. */
  readonly path: string;
  /** What names begin with that bring no context of their own: empty, or such as `:.name:`. */
  readonly prefix: string;
  /** Whether the path names a context, were it the default one. */
  readonly isContext: boolean;
}

/** `/contexts` itself lists them, and `/contexts/NAME` is one. Throws `RegistryError`. */
export function placeOf(pathname: string): Place {
  const path = pathname.length > 1 ? pathname.replace(/\/+$/, "") || "/" : pathname;
  const [, context, rest] = /^\/contexts\/([^/]+)(\/.+)$/.exec(path) ?? [];
  if (context === undefined) return { path, prefix: "", isContext: false };
  return { path: rest, prefix: contextPrefix(decoded(context)), isContext: true };
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // It is no percent-encoding, but a name with a percent sign.
  }
}

/** A name as it is meant in a place. */
export function placed(name: string, prefix: string): string {
  return name.startsWith(":.") || name.startsWith(":*:") ? name : prefix + name;
}
