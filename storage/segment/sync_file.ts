import type { FileSystem } from "../../lib/fs/files.ts";

/** Fsyncs a file off the event loop, if it exists. */
export async function syncFile(files: FileSystem, path: string): Promise<void> {
  if (!files.exists(path)) return;
  const file = files.openWrite(path);
  try {
    await file.syncData();
  } finally {
    file.close();
  }
}
