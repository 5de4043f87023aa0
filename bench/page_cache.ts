/** Keeps the state of the machine's memory from distorting measurements. */
import { mustRun } from "../tests/support/processes/run.ts";

const MIB = 1024 ** 2;

/** More than any workload writes in one measurement. */
const RESERVE_BYTES = 2048 * MIB;

/** How far the released memory stays ahead of the page cache's growth. */
const HEADROOM_BYTES = 256 * MIB;
const RELEASE_INTERVAL_MS = 50;

function cachedBytes(): number {
  return Number(/^Cached:\s+(\d+) kB$/m.exec(Deno.readTextFileSync("/proc/meminfo"))![1]) * 1024;
}

/**
 * Supplies the page cache with recently used memory until the result is disposed.
 *
 * A virtual machine returns memory to its host after a few seconds without use, and pays to get it
 * back: with either broker, writing 1 GiB to the page cache then takes up to 2 CPU seconds instead
 * of 0.4. So this reads a sparse file in `directory` in advance, and truncates it at the rate at
 * which the page cache grows. The kernel reuses the most recently freed pages first.
 */
export function supplyWarmMemory(directory: string): Disposable {
  const path = Deno.makeTempFileSync({ dir: directory, prefix: "reserve-" });
  const file = Deno.openSync(path, { read: true, write: true });
  Deno.removeSync(path);
  let size = Math.min(RESERVE_BYTES, Math.floor(Deno.systemMemoryInfo().available / 2));
  file.truncateSync(size);
  const chunk = new Uint8Array(MIB);
  while (file.readSync(chunk) !== null);
  let previous = 0;
  const release = (bytes: number) => {
    if (bytes > 0) file.truncateSync(size = Math.max(0, size - bytes));
    previous = cachedBytes();
  };
  release(HEADROOM_BYTES);
  const timer = setInterval(() => release(cachedBytes() - previous), RELEASE_INTERVAL_MS);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      file.close();
    },
  };
}

/** Evicts a file from the page cache, so that the next read goes to the disk. */
export async function dropFromCache(path: string): Promise<void> {
  // Dirty pages cannot be evicted.
  using file = await Deno.open(path);
  await file.syncData();
  // This calls posix_fadvise(POSIX_FADV_DONTNEED) for the whole file.
  await mustRun(["dd", `if=${path}`, "iflag=nocache", "count=0", "status=none"]);
}
