/** Loads optional shared libraries that are installed on the system. */

/** Candidate paths by OS. The first one that loads is used. */
export type LibraryPaths = Partial<Record<typeof Deno.build.os, readonly string[]>>;

/**
 * Returns a getter that loads the library on first use. The getter returns null if the library is
 * missing or FFI is not allowed (`--allow-ffi`), so callers need a fallback.
 */
export function systemLibrary<T>(paths: LibraryPaths, load: (path: string) => T): () => T | null {
  let loaded: T | null | undefined;
  const find = () => {
    // The client libraries also run on Node.js and Bun.
    if (typeof Deno === "undefined") return null;
    for (const path of paths[Deno.build.os] ?? []) {
      try {
        return load(path);
      } catch {
        // Try the next path.
      }
    }
    return null;
  };
  return () => loaded === undefined ? loaded = find() : loaded;
}
