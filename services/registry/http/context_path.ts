/**
 * Splits the context off a request path. The prefix `/contexts/NAME` scopes any other path to that
 * context.
 */
import { contextPrefix } from "../core/subjects.ts";

export interface ContextPath {
  /** The path without the context, still percent-encoded. */
  readonly path: string;
  /** The prefix for unqualified subjects, such as `:.name:`. Empty for the default context. */
  readonly prefix: string;
  /** Whether the path names a context explicitly, even the default one. */
  readonly hasContext: boolean;
}

/**
 * `/contexts` and `/contexts/NAME` are routes themselves, so they are not split. Throws
 * `RegistryError`.
 */
export function parseContextPath(pathname: string): ContextPath {
  const path = pathname.length > 1 ? pathname.replace(/\/+$/, "") || "/" : pathname;
  const [, context, rest] = /^\/contexts\/([^/]+)(\/.+)$/.exec(path) ?? [];
  if (context === undefined) return { path, prefix: "", hasContext: false };
  return { path: rest, prefix: contextPrefix(decoded(context)), hasContext: true };
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // The name contains a literal percent sign.
  }
}

/** Adds the context prefix unless the name is already qualified. */
export function withContextPrefix(name: string, prefix: string): string {
  return name.startsWith(":.") || name.startsWith(":*:") ? name : prefix + name;
}
