/** Atomic replacement for callers that treat a skipped write as a failure. */
import type { FileSystem } from "./files.ts";

/** The file or its directory was removed during a write. */
export class MissingDirectoryError extends Error {
  readonly code = "ENOENT";
  constructor(path: string) {
    super(`ENOENT: failed to replace ${path}: its directory was removed or renamed`);
  }
}

/** Replaces a file atomically and fsyncs it. Throws if nothing was written. */
export async function replaceFile(
  files: FileSystem,
  path: string,
  content: Uint8Array,
): Promise<void> {
  if (!await files.replaceInBackground(path, content)) throw new MissingDirectoryError(path);
}
