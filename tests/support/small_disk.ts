/**
 * Disks that fill up. With permission to mount, a small tmpfs returns a real ENOSPC. Without it, a
 * file size limit causes a similar write error (EFBIG).
 */
import { mustRun } from "./processes/run.ts";

/** A small disk for one log directory. */
export interface SmallDisk extends AsyncDisposable {
  /** The wrapper command that runs the node while the disk is small. */
  readonly wrapper: readonly string[];
  /** Adds disk space. A file size limit ends only with its process. */
  expand(): Promise<void>;
}

/** The maximum file size, in blocks of 512 bytes (1024 in some shells). */
const FILE_BLOCKS_MAX = 2048;
const DISK_BYTES = 4 * 1024 * 1024;

/** Ignores SIGXFSZ, which would kill the process when a file exceeds the limit. */
const LIMITED = ["sh", "-c", `trap "" XFSZ; ulimit -f ${FILE_BLOCKS_MAX}; exec "$0" "$@"`];

/** A file size limit. It applies only to a node that is started with the wrapper command. */
export const LIMITED_FILES: SmallDisk = {
  wrapper: LIMITED,
  expand: () => Promise.resolve(),
  [Symbol.asyncDispose]: () => Promise.resolve(),
};

async function run(...command: string[]): Promise<void> {
  await mustRun(command);
}

/** Mounts a small tmpfs on a directory. Throws if mounting is not permitted. */
export async function mountSmallDisk(directory: string): Promise<SmallDisk> {
  await run("mount", "-t", "tmpfs", "-o", `size=${DISK_BYTES}`, "tmpfs", directory);
  return {
    wrapper: [],
    expand: () => run("mount", "-o", `remount,size=${16 * DISK_BYTES}`, directory),
    [Symbol.asyncDispose]: () => run("umount", directory),
  };
}

/** Returns the reason why a tmpfs cannot be mounted, or null if it can. */
export async function whyMountUnavailable(): Promise<string | null> {
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  try {
    const disk = await mountSmallDisk(directory);
    await disk[Symbol.asyncDispose]();
    return null;
  } catch (error) {
    return (error as Error).message;
  } finally {
    await Deno.remove(directory);
  }
}
