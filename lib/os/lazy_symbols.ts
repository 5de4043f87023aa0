/** Binds the functions of a shared library on first use. */

/**
 * Like `Deno.dlopen(path, definitions).symbols`. The runtime compiles a trampoline for each function
 * that it binds, which takes about half a millisecond, and a starting node calls only a few.
 *
 * Throws if the library cannot be loaded. It then stays loaded, so binding a function opens no file
 * and works even if the process has run out of file descriptors.
 */
export function lazySymbols<const S extends Deno.ForeignLibraryInterface>(
  path: string,
  definitions: S,
): Deno.StaticForeignLibraryInterface<S> {
  Deno.dlopen(path, {});
  const symbols = {};
  for (const [name, definition] of Object.entries(definitions)) {
    let bound: unknown;
    const bind = () => Deno.dlopen(path, { [name]: definition }).symbols[name];
    // A missing optional function is null.
    const get = () => bound === undefined ? bound = bind() : bound;
    Object.defineProperty(symbols, name, { get });
  }
  return symbols as Deno.StaticForeignLibraryInterface<S>;
}
