/** Type declarations for the parts of `@std/yaml` that are used. Its npm build has none. */
export function parse(text: string, options?: { readonly schema?: "failsafe" | "core" }): unknown;
