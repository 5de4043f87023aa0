/** Fills the page cache, and evicts files from it. */
import { run } from "./programs.ts";

/** The memory to leave free: slightly more than the kernel's reserve. */
const RESERVED_BYTES = 512 * 1024 ** 2;

const CHUNK_BYTES = 1024 ** 2;

/**
 * Fills free memory with page cache, as on a server that has been up for a while. It reads a sparse
 * file in `directory`, which uses no disk space. Deleting the file frees the memory.
 *
 * A virtual machine returns free memory to its host, and pays to get it back: with either broker,
 * writing 1 GB to the page cache then takes 1.4 CPU seconds instead of 0.4. If the page cache
 * already holds all memory, the kernel reuses its oldest pages without involving the host.
 */
export async function fillPageCache(directory: string): Promise<void> {
  const bytes = Deno.systemMemoryInfo().free - RESERVED_BYTES;
  if (bytes < CHUNK_BYTES) return;
  const path = await Deno.makeTempFile({ dir: directory, prefix: "hole-" });
  using file = await Deno.open(path, { read: true, write: true });
  await file.truncate(bytes);
  const chunk = new Uint8Array(CHUNK_BYTES);
  while (await file.read(chunk) !== null);
}

/** Evicts a file from the page cache, so that the next read goes to the disk. */
export async function dropFromCache(path: string): Promise<void> {
  // Dirty pages cannot be evicted.
  using file = await Deno.open(path);
  await file.syncData();
  // This calls posix_fadvise(POSIX_FADV_DONTNEED) for the whole file.
  await run(["dd", `if=${path}`, "iflag=nocache", "count=0", "status=none"]);
}
