/**
 * A tmpfs for each node's data directory, which a test can fill up. The mounts disappear with the
 * process.
 */
import { mustRun } from "../support/processes/run.ts";

const DISK_SIZE = "1g";
/** The maximum free space on a full disk, in bytes. */
const FREE_BYTES = 64 * 1024;
const ATTEMPTS_MAX = 20;

/** Mounts a tmpfs on a directory. The process must have its own mount namespace. */
export async function mountDisk(directory: string): Promise<void> {
  await Deno.mkdir(directory, { recursive: true });
  await mustRun(["mount", "-t", "tmpfs", "-o", `size=${DISK_SIZE}`, "tmpfs", directory]);
}

async function usedBytes(directory: string): Promise<number> {
  const stdout = await mustRun(["df", "--block-size=1", "--output=used", directory]);
  return Number(new TextDecoder().decode(stdout).split("\n")[1]);
}

/** Shrinks a disk to slightly more than its used size. */
export async function fillDisk(directory: string): Promise<void> {
  for (let attempt = 1;; attempt++) {
    const size = await usedBytes(directory) + FREE_BYTES;
    try {
      await mustRun(["mount", "-o", `remount,size=${size}`, directory]);
      return;
    } catch (error) {
      // The node wrote more data in the meantime.
      if (attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

export async function expandDisk(directory: string): Promise<void> {
  await mustRun(["mount", "-o", `remount,size=${DISK_SIZE}`, directory]);
}
