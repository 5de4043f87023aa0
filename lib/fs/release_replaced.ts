/**
 * A rename over an existing file frees that file's blocks, which can wait for a busy disk. The
 * kernel defers this to the last close, so it can be moved to another thread.
 */
import { linuxLibc } from "../os/libc.ts";

/** `O_RDONLY | O_CLOEXEC`. */
const OPEN_FLAGS = 0o2000000;

const encoder = new TextEncoder();

/**
 * Calls `replace` synchronously, and then frees the file that was at `path` off the event loop. If
 * the file cannot be held open, or outside Linux, `replace` frees it.
 */
export async function releaseReplaced(path: string, replace: () => void): Promise<void> {
  const linux = linuxLibc();
  const replaced = linux?.open(encoder.encode(`${path}\0`), OPEN_FLAGS) ?? -1;
  try {
    replace();
  } finally {
    if (replaced >= 0) await linux!.closeInBackground(replaced);
  }
}
