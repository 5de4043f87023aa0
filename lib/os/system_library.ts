/** Libraries that belong to the system and not to the program, so that they may be missing. */

/** Where a library may be, by system; the first that is there is taken. */
export type LibraryPaths = Partial<Record<typeof Deno.build.os, readonly string[]>>;

/**
 * Makes the function that gives a library, which is loaded once it is asked for. It gives null where there is none,
 * or none may be used (`--allow-ffi`): whoever asks has another way.
 */
export function systemLibrary<T>(paths: LibraryPaths, load: (path: string) => T): () => T | null {
  let loaded: T | null | undefined;
  const find = () => {
    for (const path of paths[Deno.build.os] ?? []) {
      try {
        return load(path);
      } catch {
        // The next one may be there.
      }
    }
    return null;
  };
  return () => loaded === undefined ? loaded = find() : loaded;
}
