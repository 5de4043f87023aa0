/** Reads the repository's TypeScript files and their imports. */
import { posix } from "node:path";

export interface Import {
  /** A path relative to the repository root, or a package specifier. */
  readonly target: string;
  readonly isPackage: boolean;
  /** Set for `import type` and `export type` statements. */
  readonly isTypeOnly: boolean;
}

export interface SourceFile {
  /** Relative to the repository root. */
  readonly path: string;
  readonly text: string;
  readonly imports: readonly Import[];
}

const SKIPPED_DIRECTORIES: ReadonlySet<string> = new Set(["node_modules", "testdata", "dist"]);

/** Matches static and dynamic imports and re-exports. It relies on `deno fmt` for the double quotes. */
const IMPORT =
  /(?:(?<typeOnly>^(?:import|export) type [\w\s,*{}]*?)?\bfrom\s*|\bimport\s*\(\s*|^\s*import\s+)"(?<specifier>[^"]+)"/gm;

export function parseSourceFile(path: string, text: string): SourceFile {
  const imports = Array.from(text.matchAll(IMPORT), ({ groups }): Import => {
    const { specifier, typeOnly } = groups!;
    const isPackage = !specifier.startsWith(".");
    const target = isPackage ? specifier : posix.join(posix.dirname(path), specifier);
    return { target, isPackage, isTypeOnly: typeOnly !== undefined };
  });
  return { path, text, imports };
}

const STATEMENT = /^(import|export) ([\w\s,*{}]+?) from\s*"(\.[^"]+)"/gm;
const EXPORTED_NAMES = /^export (?:(?:type )?\{([^}]*)\}|(?:default|const \w+ =) (\w+));/gm;

/** Returns the files whose exports `file` passes on, directly or under another name. */
export function reExportedFiles({ path, text }: SourceFile): string[] {
  const namesIn = (clause: string): string[] => clause.match(/\b(?!(?:type|as)\b)\w+/g) ?? [];
  const exported = [...text.matchAll(EXPORTED_NAMES)].flatMap(([, list, name]) =>
    namesIn(list ?? name)
  );
  return [...text.matchAll(STATEMENT)]
    .filter(([, keyword, clause]) =>
      keyword === "export" || namesIn(clause).some((name) => exported.includes(name))
    )
    .map(([, , , specifier]) => posix.join(posix.dirname(path), specifier));
}

/** Reads all `.ts` and `.tsx` files below `root`, sorted by path. */
export function readSourceFiles(root: URL): SourceFile[] {
  return [...sourcePaths(root, "")].sort()
    .map((path) => parseSourceFile(path, Deno.readTextFileSync(new URL(path, root))));
}

function* sourcePaths(root: URL, prefix: string): Iterable<string> {
  for (const { name, isDirectory } of Deno.readDirSync(new URL(`./${prefix}`, root))) {
    if (name.startsWith(".") || SKIPPED_DIRECTORIES.has(name)) continue;
    if (isDirectory) yield* sourcePaths(root, `${prefix}${name}/`);
    else if (/\.tsx?$/.test(name)) yield prefix + name;
  }
}

/** Maps each file to the files that it imports, including type-only and dynamic imports. */
export type ImportGraph = ReadonlyMap<string, readonly string[]>;

/** Omits packages and other targets that are not among `files`. */
export function importGraph(files: readonly SourceFile[]): ImportGraph {
  const paths = new Set(files.map(({ path }) => path));
  return new Map(files.map(({ path, imports }) => [
    path,
    imports.map(({ target }) => target).filter((target) => paths.has(target)),
  ]));
}
