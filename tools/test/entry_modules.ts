/**
 * Deno loads each test module and its imports into a new isolate, which often takes longer than its
 * tests. An entry module imports many test files, so that they share that cost.
 */

export interface EntryModule {
  /** Deno starts the modules in the order of their names. */
  readonly name: string;
  readonly files: readonly string[];
}

/** Each of these files has its own module. They take longest, so they start first. */
export const LONG_PREFIXES: readonly string[] = ["tests/cluster/", "tests/sim/"];

const isLong = (path: string) => LONG_PREFIXES.some((prefix) => path.startsWith(prefix));

/** Files in one group import mostly the same modules. */
function groupOf(path: string): string {
  if (isLong(path)) return path.replace(/_test\.tsx?$/, "");
  return path.split("/").slice(0, -1).slice(0, path.startsWith("tests/system/") ? 3 : 1).join("/");
}

/** Puts each file in one module. Small modules come last, so that the workers finish together. */
export function groupFiles(paths: readonly string[]): EntryModule[] {
  const size = (files: readonly string[]) => isLong(files[0]) ? paths.length : files.length;
  return [...Map.groupBy(paths, groupOf)]
    .sort(([, a], [, b]) => size(b) - size(a))
    .map(([group, files], i) => ({
      name: `${String(i).padStart(2, "0")}_${group.replaceAll("/", "_")}.js`,
      files,
    }));
}

export function sourceOf({ files }: EntryModule, root: URL): string {
  return files.map((path) => `import ${JSON.stringify(new URL(path, root))};\n`).join("");
}
