/** Reads offset checkpoints in tests. */
import type { FileSystem } from "../../lib/fs/files.ts";
import { offsetCheckpointBytes, readOffsetCheckpoint } from "../text_formats.ts";

/** Returns the content of a checkpoint without its trailer. Throws if the file is missing. */
export function offsetsText(files: FileSystem, path: string): string {
  if (!files.exists(path)) throw new Error(`${path} is missing`);
  return new TextDecoder().decode(
    offsetCheckpointBytes(readOffsetCheckpoint(files, path).values()),
  );
}
