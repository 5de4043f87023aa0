/** Case-insensitive file systems, which are the default on macOS and Windows. */
import { basename } from "node:path";
import { type FileSystem, joinPath, parentPath } from "./files.ts";

/** Whether names in a directory ignore case. `lowercaseName` must name a file that exists in it. */
export function ignoresCase(files: FileSystem, directory: string, lowercaseName: string): boolean {
  return files.exists(joinPath(directory, lowercaseName.toUpperCase()));
}

/** Returns the actual name if `path` resolves to an entry that differs in case, or else null. */
export function caseVariantOf(files: FileSystem, path: string): string | null {
  if (!files.exists(path)) return null;
  const wanted = basename(path);
  const names = files.list(parentPath(path)).map(({ name }) => name);
  if (names.includes(wanted)) return null;
  return names.find((name) => name.toLowerCase() === wanted.toLowerCase()) ?? null;
}

/** Throws if the partition directory at `path` is that of a topic whose name differs only in case. */
export function requireExactCase(files: FileSystem, path: string): void {
  const other = caseVariantOf(files, path);
  if (other === null) return;
  throw new Error(
    `${path} collides with ${other} on this case-insensitive file system; delete this topic, or ` +
      "reassign it to another broker",
  );
}
